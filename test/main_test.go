package test

import (
	"fmt"
	"os"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// rowel is the binary under test.
var rowel string

func TestMain(m *testing.M) {
	if times := os.Getenv(askerEnv); times != "" {
		if err := ask(os.Args[1], times); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	var err error
	if rowel, err = testenv.BuildBinary(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}
