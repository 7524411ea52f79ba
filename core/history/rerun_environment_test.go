package history_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

func forRerun(owner bool, environment ...string) *wire.JobScript {
	return history.ForReader(&wire.JobScript{Script: []byte("#!/bin/sh\n"), Environment: history.RerunEnvironment(environment)}, owner)
}

func TestARerunKeepsSettingsAndNamesSecrets(t *testing.T) {
	kept := []string{
		"LR=3e-4", "CONFIG=big.yaml", "PATH=/opt/spack/python-3.11-x5k2abcdefghij0123456789/bin:/usr/bin", "PWD=/home/ann",
		"CONDA_DEFAULT_ENV=train", "MAX_TOKENS=4096", "TOKENIZERS_PARALLELISM=false", "URL=https://example.org/a@b",
		"ROWEL_EXPORT_ENV=ALL,HF_TOKEN,LR=3e-4",
	}
	secrets := []string{
		"HF_TOKEN=x", "AWS_SECRET_ACCESS_KEY=x", "WANDB_API_KEY=x", "PGPASSWORD=x", "MYSQL_PWD=x", "SLURM_JWT=x",
		"PROXY=http://ann:x@proxy", "GH=ghp_0123456789abcdefghijABCDEF", "CERT=-----BEGIN PRIVATE", "BIG=" + strings.Repeat("x ", 9000),
		"ROWEL_EXPORT_ENV=ALL,HF_TOKEN=x", "SLURM_EXPORT_ENV=PGPASSWORD=x", "SBATCH_EXPORT=A=1,API_KEY=x",
	}
	got := forRerun(true, slices.Concat(secrets, kept)...)
	var names []string
	for _, secret := range secrets {
		names = append(names, secret[:strings.Index(secret, "=")])
	}
	if string(got.GetRerunEnvironment()) != strings.Join(kept, "\n")+"\n" || !slices.Equal(got.GetOmitted(), names) {
		t.Errorf("kept %q, and omitted %q", got.GetRerunEnvironment(), got.GetOmitted())
	}
}

func TestOnlyTheOwnerGetsTheEnvironmentOfARerun(t *testing.T) {
	got := forRerun(false, "LR=1", "HF_TOKEN=x")
	if len(got.GetEnvironment())+len(got.GetRerunEnvironment())+len(got.GetOmitted()) > 0 || len(got.GetScript()) == 0 {
		t.Error(got)
	}
	whole := &wire.JobScript{Environment: []byte("A=b\n")}
	if got := history.ForReader(whole, false); string(got.GetEnvironment()) != "A=b\n" {
		t.Errorf("an environment that the site stores: %v", got)
	}
}

func FuzzRerunEnvironment(f *testing.F) {
	f.Add("A\nB_TOKEN", "value")
	f.Add("#omitted: A", "b\nc")
	f.Fuzz(func(t *testing.T, name, value string) {
		const secret = "hunter2 of the test"
		got := forRerun(true, name+"="+value, "API_KEY="+secret)
		leaked := strings.Contains(string(got.GetRerunEnvironment()), secret) && !strings.Contains(name+"="+value, secret)
		if leaked || len(got.GetEnvironment()) > 0 {
			t.Error(got)
		}
	})
}
