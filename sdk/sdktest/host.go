package sdktest

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"testing"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
)

// HostVariable is the environment variable through which `rowel plugin test` passes the URL of a real plugin
// host running the compiled plugin. If it is set, that plugin answers instead of the one that the test
// passes.
const HostVariable = "ROWEL_PLUGIN_HOST"

// Question is a JSON request to the host at HostVariable. The response is the plugin's answer, or an error
// message with a status other than 200.
type Question struct {
	Config  string `json:"config"`  // empty: keep the current configuration
	Request []byte `json:"request"` // encoded as for a guest

	// Data holds the state and the feeds. If it is set, the host answers with a Reply.
	Data *QuestionData `json:"data,omitempty"`
}

// QuestionData is an abi.Data as JSON.
type QuestionData struct {
	State [][2][]byte `json:"state"` // keys and values; a key need not be UTF-8
	Feeds []*abi.Feed `json:"feeds"`
}

// Reply answers a Question that has Data.
type Reply struct {
	Answer  []byte      `json:"answer"`
	Changes [][2][]byte `json:"changes"` // keys and values
}

// answer gives a plugin its configuration, "" for none, and makes one call. It returns the state changes too.
func answer(t testing.TB, p sdk.Plugin, config string, request []byte, data *abi.Data) ([]byte, []abi.Entry) {
	t.Helper()
	if host := os.Getenv(HostVariable); host != "" {
		return answerCompiledWith(t, host, Question{Config: config, Request: request}, data)
	}
	if config != "" {
		if err := sdk.SetUp(p, []byte(config)); err != nil {
			t.Fatalf("the plugin rejects the configuration %s: %v", config, err)
		}
	}
	return answerNatively(t, p, request, data)
}

// answerNatively supplies the data that a guest would get from host functions.
func answerNatively(t testing.TB, p sdk.Plugin, request []byte, data *abi.Data) ([]byte, []abi.Entry) {
	t.Helper()
	switch plugin := p.(type) {
	case sdk.Policy:
		picture, err := abi.OpenPicture(request)
		if err != nil {
			t.Fatalf("open the scheduling input: %v", err)
		}
		picture.Data = data.Clone()
		picture, restoreRows := plancheck.Hide(picture, plugin.AllInputs())
		plan := plugin.Run(picture)
		restoreRows(plan)
		encoded := make([]byte, plan.Size())
		plan.Encode(encoded)
		return encoded, plan.State
	case sdk.Automation:
		data = data.Select(plugin.Inputs)
		p = withAutomationData(plugin, data)
	case sdk.Gate:
		data = data.Select(plugin.Inputs)
		p = nativeGate(plugin, data)
	case sdk.Check:
		giveData := func(r *abi.CheckRequest) { r.Data = data }
		plugin.Judge, plugin.Closes = before(plugin.Judge, giveData), before(plugin.Closes, giveData)
		p, data = plugin, data.Select(plugin.Inputs)
	case sdk.Admission:
		plugin.Judge = before(plugin.Judge, func(r *abi.AdmissionRequest) { r.Data = data })
		p, data = plugin, data.Select(plugin.Inputs)
	}
	return sdk.Work(p, request), data.Changes()
}

// before returns a function that calls prepare and then judge, or nil for none.
func before[Request, Answer any](judge func(Request) Answer, prepare func(Request)) func(Request) Answer {
	if judge == nil {
		return nil
	}
	return func(r Request) Answer {
		prepare(r)
		return judge(r)
	}
}

func answerCompiledWith(t testing.TB, host string, q Question, data *abi.Data) (_ []byte, changes []abi.Entry) {
	t.Helper()
	q.Data = &QuestionData{Feeds: data.Feeds()}
	for _, entry := range data.State().Entries() {
		q.Data.State = append(q.Data.State, [2][]byte{[]byte(entry.Key), entry.Value})
	}
	var reply Reply
	if err := json.Unmarshal(answerCompiled(t, host, q), &reply); err != nil || reply.Answer == nil {
		t.Fatalf("unexpected reply from rowel plugin test; is it older than this SDK? (%v)", err)
	}
	for _, pair := range reply.Changes {
		changes = append(changes, abi.Entry{Key: string(pair[0]), Value: pair[1]})
	}
	return reply.Answer, changes
}

func answerCompiled(t testing.TB, host string, q Question) []byte {
	t.Helper()
	text, err := json.Marshal(q)
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.Post(host, "application/json", bytes.NewReader(text))
	if err != nil {
		t.Fatalf("call the compiled plugin: %v", err)
	}
	defer response.Body.Close()
	said, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatalf("call the compiled plugin: %v", err)
	}
	if response.StatusCode != http.StatusOK {
		t.Fatalf("the compiled plugin failed: %s", said)
	}
	return said
}
