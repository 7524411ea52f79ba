package test

import (
	"crypto/tls"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

const siteWithWeb = "../../kubernetes/test/testdata/web"

// addWeb starts the pod of the component web, and returns a function that reads its overview as ann.
func (c *cluster) addWeb() func() string {
	objects, host := build(c.t, siteWithWeb), c.net.Hosts[5]
	for from, to := range map[string]string{"ann.pem": "tls.crt", "ann.key": "tls.key"} { // any certificate will do
		text, err := os.ReadFile(filepath.Join(c.dir, "rowel-tls", from))
		if err != nil {
			c.t.Fatal(err)
		}
		put(c.t, filepath.Join(c.dir, "rowel-web-tls", to), text)
	}
	for _, secret := range of[*corev1.Secret](objects) {
		if strings.HasPrefix(secret.Name, "rowel-web") {
			put(c.t, filepath.Join(c.dir, secret.Name, "config.hcl"), secret.Data["config.hcl"])
		}
	}
	spec := &of[*appsv1.Deployment](objects)[0].Spec.Template.Spec
	web := newContainer(c.t, c.dir, host, "web", spec, c.sources(spec, ""), resolver)
	if err := web.start(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		_ = web.process.Process.Kill()
		<-web.finished
		c.t.Logf("log of rowel web:\n%s", tail(web.log.String(), 10))
	})
	token := regexp.MustCompile(`rowel_\w+`).FindString(c.rowel("token", "create"))
	client := http.Client{Transport: &http.Transport{
		DialContext: c.net.Hosts[0].Dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
	}}
	return func() string {
		request, _ := http.NewRequest(http.MethodGet, "https://"+host.At(int(spec.Containers[0].Ports[0].ContainerPort))+"/overview", nil)
		request.Host, request.Header = "localhost", http.Header{"Authorization": {"Bearer " + token}}
		response, err := client.Do(request)
		if err != nil {
			return ""
		}
		defer response.Body.Close()
		page, _ := io.ReadAll(response.Body)
		return string(page)
	}
}
