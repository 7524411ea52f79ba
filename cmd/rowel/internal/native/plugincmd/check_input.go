package plugincmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/runcmd"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/trial"
	"github.com/rowelhq/rowel/sdk/abi"
)

// maxOwnInput bounds the files of --submission and --facts.
const maxOwnInput = 16 << 20

func ownInputFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{
			Name:  "submission",
			Usage: "`FILE` batch script or JSON request for an admission rule (default: synthetic jobs)",
		},
		&cli.StringFlag{
			Name:  "facts",
			Usage: "`FILE.json` node facts or whole request for a health check (default: synthetic nodes)",
		},
	}
}

// readOwnInput reads the files of ownInputFlags into setup.
func readOwnInput(c *cli.Context, setup *trial.Config) (err error) {
	if path := c.String("submission"); c.IsSet("submission") {
		if setup.Submission, err = readSubmission(path, command.Site(c)); err != nil {
			return core.Errorf(core.Invalid, "invalid --submission %s: %w; give a script that starts with #!, "+
				"or JSON as in docs/reference/abi.md", path, err)
		}
	}
	if path := c.String("facts"); c.IsSet("facts") {
		if setup.Node, err = readFacts(path); err != nil {
			return core.Errorf(core.Invalid, "invalid --facts %s: %w; docs/reference/abi.md has the format", path, err)
		}
	}
	return nil
}

func readFacts(path string) (*abi.CheckRequest, error) {
	text, err := inputfile.ReadText(path, maxOwnInput)
	if err != nil {
		return nil, err
	}
	request := &abi.CheckRequest{Node: "n1", Now: time.Now().UnixMilli()}
	return request, decodeRequest(text, request, &request.Facts, "facts", "node", "commands")
}

func readSubmission(path string, site batch.Site) (*abi.AdmissionRequest, error) {
	file, err := inputfile.Read(path, maxOwnInput)
	if err != nil {
		return nil, err
	}
	text := inputfile.Decode(file)
	if bytes.HasPrefix(text, []byte("#!")) {
		if problem := inputfile.CheckStart(file); problem != nil { // as sbatch would
			return nil, problem
		}
		return scriptRequest(filepath.Base(path), file, site)
	}
	request, err := scriptRequest("job", []byte("#!/bin/sh\n"), nil) // defaults for the fields that the file omits
	if err != nil {
		return nil, err
	}
	request.Job.Given = nil
	if err := decodeRequest(text, request, &request.Job, "job", "user"); err != nil {
		return nil, err
	}
	if request.Job.Given == nil {
		request.Job.Given = jobKeys(text)
	}
	request.Job.EffectiveGres = cmp.Or(request.Job.EffectiveGres, request.Job.Gres)
	return request, nil
}

// jobKeys returns the job fields that a valid JSON request or job names.
func jobKeys(text []byte) []string {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(text, &fields)
	if job := fields["job"]; job != nil {
		return jobKeys(job)
	}
	return slices.Sorted(maps.Keys(fields))
}

// scriptRequest returns the request that `rowel submit` of a script would cause on an unconfigured cluster.
func scriptRequest(name string, script []byte, site batch.Site) (*abi.AdmissionRequest, error) {
	settings, err := site.Directives(script)
	if err != nil {
		return nil, err
	}
	options := batch.New(time.Now())
	if err := options.Apply(settings); err != nil {
		return nil, err
	}
	by, err := runcmd.Submitter()
	if err != nil {
		return nil, err
	}
	job, _, err := options.Submission(core.Payload{Script: script}, name, by)
	if err != nil {
		return nil, err
	}
	return plugin.AdmissionRequest(job, abi.AdmissionInputs(), time.Now()), nil
}

// decodeRequest decodes a JSON object into whole if it has one of wholeKeys, and otherwise into part.
func decodeRequest(text []byte, whole, part any, wholeKeys ...string) error {
	if err := inputfile.CheckJSON(text); err != nil {
		return err
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(text, &fields) != nil || fields == nil {
		return fmt.Errorf("%.20q is not a JSON object", text)
	}
	for _, key := range wholeKeys {
		if fields[key] != nil {
			part = whole
		}
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(part)
}
