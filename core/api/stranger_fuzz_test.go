package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/api/internal/ratelimit"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// FuzzStrangersRequest sends what somebody without a certificate can make a controller read: the
// headers of any call, and the body of the one that is open to them.
func FuzzStrangersRequest(f *testing.F) {
	enrol, err := proto.Marshal(&wire.EnrolRequest{Secret: "rowel_a_b_c", Request: []byte("no request")})
	if err != nil {
		f.Fatal(err)
	}
	token := rpc.NewToken(strings.Repeat("ab", 32)).String()
	for _, content := range []string{"application/proto", "application/json", "application/grpc", "application/grpc-web+proto", "application/connect+proto"} {
		f.Add(wireconnect.AccessServiceEnrolProcedure, content, "", "", enrol)
		f.Add(wireconnect.AccessServiceEnrolProcedure, content, "gzip", rpc.TokenScheme+token, []byte("\x1f\x8b"))
		f.Add(wireconnect.JobServiceListProcedure, content, "", rpc.TokenScheme+token, []byte(`{"secret":"x"}`))
	}
	r := unserved(nil, "ctl-1", state.New(), &sync.Mutex{}, false)
	r.server.config.Credentials = newSite(f).credentials("ctl-1")
	handler, conn := r.server.Handler(), r.shows(pki.Holder{})
	f.Fuzz(func(t *testing.T, call, content, encoding, token string, body []byte) {
		request := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(string(body)))
		request.URL.Path = call
		request.Header.Set("Content-Type", content)
		request.Header.Set("Content-Encoding", encoding)
		request.Header.Set("Grpc-Encoding", encoding)
		request.Header.Set(rpc.TokenHeader, token)
		r.server.limiter = ratelimit.Limiter{} // it may ask as often as it likes
		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, request.WithContext(context.WithValue(t.Context(), connectionKey{}, conn)))
		if said := answer.Body.String() + answer.Header().Get("Grpc-Message"); strings.Contains(said, "internal error in") {
			t.Errorf("%s: %s", call, said)
		}
	})
}
