#!/usr/bin/env bash
# licenses.sh ARCH...: prints the licenses and notices of all that is linked into the programs for these architectures,
# and into the shipped plugins. It fails if a dependency has none.
set -euo pipefail
export LC_ALL=C

# dependencies PATTERN prints a line for each package of another module: the module, its directory and the package's.
dependencies() {
	local module='{{if not .Main}}{{.Path}}@{{.Version}}|{{.Dir}}|{{$.Dir}}{{end}}'
	local standard
	standard="Go@$(go env GOVERSION)|$(go env GOROOT)|{{.Dir}}"
	go list -deps -f "{{if .Standard}}$standard{{else}}{{with .Module}}$module{{end}}{{end}}" "$1"
}

all_dependencies() {
	local arch
	for arch; do
		CGO_ENABLED=1 GOOS=linux GOARCH=$arch dependencies ./cmd/rowel/...
	done
	GOOS=wasip1 GOARCH=wasm dependencies ./plugins/...
}

# notices ROOT DIRECTORY prints the files with terms in a package's directory, and in those above it up to ROOT.
notices() {
	local directory=$2
	while [[ $directory == "$1"* ]]; do
		find "$directory" -maxdepth 1 -type f -regextype posix-extended \
			-iregex '.*/(licen[cs]e|copying|notice|patents)[^/]*' -not -name '*.go'
		directory=${directory%/*}
	done
}

# files reads the lines of dependencies, and prints a line for each of their files: the module, its directory and the file.
files() {
	local module root directory found file
	while IFS='|' read -r module root directory; do
		found=$(notices "$root" "$directory")
		if [[ -z $found ]]; then
			echo "$module has no license for $directory: find its terms before you distribute it" >&2
			return 1
		fi
		while read -r file; do
			echo "$module|$root|${file#"$root"/}"
		done <<<"$found"
	done
}

list=$(all_dependencies "$@" | sort -u | files | sort -u)

echo "Rowel's programs and plugins contain the software below, unmodified."
echo "The source of each module is available with: go mod download MODULE@VERSION"
while IFS='|' read -r module root file; do
	printf '\n======== %s: %s\n\n' "$module" "$file"
	cat "$root/$file"
done <<<"$list"
