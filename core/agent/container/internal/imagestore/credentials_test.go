package imagestore

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
)

const password = "s3cret"

var basicAuth = base64.StdEncoding.EncodeToString([]byte("$oauthtoken:" + password))

// requireToken makes a registry hand out a token for the password, and redirect blobs to another server.
func (f *fakeRegistry) requireToken(storage string) {
	f.setFault(func(w http.ResponseWriter, r *http.Request) bool {
		switch given := r.Header.Get("Authorization"); {
		case r.URL.Path == "/token" && given == "Basic "+basicAuth:
			fmt.Fprint(w, `{"token":"t0ken"}`)
		case r.URL.Path == "/token":
			_, text, _ := r.BasicAuth()
			http.Error(w, fmt.Sprintf(`{"errors":[{"message":"wrong: %s %s"}]}`, text, given), http.StatusUnauthorized)
		case given != "Bearer t0ken":
			w.Header().Set("WWW-Authenticate", `Bearer realm="`+f.URL+`/token"`)
			w.WriteHeader(http.StatusUnauthorized)
		case strings.Contains(r.URL.Path, "/blobs/"):
			http.Redirect(w, r, storage+r.URL.Path, http.StatusTemporaryRedirect)
		default:
			return false
		}
		return true
	})
}

func TestCredentials(t *testing.T) {
	const netrc, docker = ".config/enroot/.credentials", ".docker/config.json"
	for name, test := range map[string]struct{ file, text, user, fails string }{
		"Docker":          {file: docker, text: `{"auths":{"HOST":{"auth":"` + basicAuth + `"}}}`},
		"helper":          {file: docker, text: `{"credHelpers":{"HOST":"good"}}`},
		"netrc":           {file: netrc, text: "# NGC\nmachine 127.0.0.1 login $oauthtoken password s3cret # comment\n"},
		"netrc in lines":  {file: netrc, text: "\ufeffmachine HOST\r\n\tlogin $oauthtoken\r\n\tpassword \"s3cret\"\r\n"},
		"variable":        {file: netrc, text: "machine HOST login $oauthtoken password $TOKEN\n"},
		"command":         {file: netrc, text: "machine HOST login $oauthtoken password $(echo s3 cret | tr -d ' ')\n"},
		"user":            {file: netrc, text: "machine HOST login a password b\nmachine HOST login $oauthtoken password s3cret", user: "$oauthtoken@"},
		"unknown user":    {file: netrc, text: "machine HOST login $oauthtoken password s3cret", user: "ann@", fails: `no credentials of the user "ann"`},
		"default":         {file: netrc, text: "machine HOST\ndefault login $oauthtoken password s3cret", fails: "access denied"},
		"NUL bytes":       {file: netrc, text: "m\x00a\x00", fails: "NUL byte"},
		"unset variable":  {file: netrc, text: "\nmachine HOST login $oauthtoken password $UNSET", fails: "password on line 2"},
		"echoed password": {file: netrc, text: "machine HOST login ann password s3cret", fails: "wrong: *** Basic ***"},
		"broken helper":   {file: docker, text: `{"credsStore":"bad"}`, fails: "credential helper failed"},
		"broken file":     {file: docker, text: `{"auths":{"HOST":{"auth":"s3cret"}}}`, fails: "is invalid"},
	} {
		t.Run(name, func(t *testing.T) {
			origin, mirror, storage, home := plainRegistry(t), plainRegistry(t), plainRegistry(t), t.TempDir()
			origin.push("1", marked(t, "private"))
			storage.content = origin.content
			origin.requireToken(storage.URL)
			put(t, home+"/"+test.file, strings.ReplaceAll(test.text, "HOST", origin.host))
			put(t, home+"/docker-credential-good", "#!/bin/sh\necho '{\"Username\":\"$oauthtoken\",\"Secret\":\"s3cret\"}'\n")
			put(t, home+"/docker-credential-bad", "#!/bin/sh\necho s3cret; exit 1\n")
			for name, value := range map[string]string{
				"HOME": home, "DOCKER_CONFIG": home + "/.docker", "XDG_CONFIG_HOME": "", "ENROOT_CONFIG_PATH": "", "TOKEN": password,
				"PATH": home + ":" + os.Getenv("PATH"),
			} {
				t.Setenv(name, value)
			}
			s := newSite(t, origin)
			s.Mirrors = map[string]string{origin.host: strings.Replace(mirror.host, "127.0.0.1", "localhost", 1)}
			if job := s.job(test.user + origin.host + "#app:1"); test.fails == "" {
				s.open(job)
			} else if err := s.fails(job, test.fails); strings.Contains(err.Error(), password) {
				t.Errorf("the error has the password: %v", err)
			}
			for _, other := range []*fakeRegistry{mirror, storage} {
				if other.count("Basic")+other.count("Bearer") > 0 {
					t.Errorf("another server got credentials: %q", other.requests)
				}
			}
		})
	}
}

func TestDockerHubLoginOfEnroot(t *testing.T) {
	for _, machine := range []string{"auth.docker.io", "registry-1.docker.io"} {
		if _, found := findLogin(parseNetrc("machine "+machine+" login ann password x"), reference{registry: dockerHub}); !found {
			t.Errorf("%s is not used for Docker Hub", machine)
		}
	}
}

func FuzzParseNetrc(f *testing.F) {
	f.Add("machine a login b password $(c d)\ndefault login \"e f\" password #g")
	f.Fuzz(func(t *testing.T, text string) {
		for _, entry := range parseNetrc(text) {
			if !strings.Contains(text, entry.password) || strings.Contains(entry.password, "\n") {
				t.Errorf("password %q", entry.password)
			}
		}
	})
}
