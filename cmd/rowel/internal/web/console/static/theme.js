// Applies the chosen colour scheme. It is not a module, so that it runs before the first paint.
document.documentElement.dataset.theme = localStorage.getItem("theme") ?? "";

addEventListener("DOMContentLoaded", () => {
  const button = document.getElementById("theme");
  button?.removeAttribute("hidden");
  button?.addEventListener("click", () => {
    const root = document.documentElement.dataset;
    const other = matchMedia("(prefers-color-scheme: dark)").matches ? "light" : "dark";
    root.theme = root.theme === other ? "" : other;
    localStorage.setItem("theme", root.theme);
  });
});
