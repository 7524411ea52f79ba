package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// This example submits a job, lists the queue, cancels the job and waits for it to end.
func Example() {
	server := start(&controller{}) // an in-process controller without nodes
	defer server.stop()
	ctx := context.Background()

	c, err := client.New([]string{server.address})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	submitted, err := c.Submit(ctx, client.NewRequestKey(), []core.Submission{{
		Spec: core.JobSpec{
			Name: "train", User: "alice", UID: uint32(os.Getuid()), GID: uint32(os.Getgid()),
			Nodes: 1, Tasks: 1, CPUsPerTask: 4, WorkDir: "/tmp",
		},
		Payload: core.Payload{Argv: []string{"python3", "train.py"}},
	}})
	if err != nil {
		log.Fatal(err)
	}
	queue, err := c.Jobs(ctx, client.JobFilter{})
	if err != nil {
		log.Fatal(err)
	}
	for _, job := range queue {
		fmt.Println(job.ID, job.Spec.Name, job.State)
	}

	ref := core.JobRef{ID: submitted.Jobs[0]}
	cancelled, err := c.Cancel(ctx, core.JobSelection{Refs: []core.JobRef{ref}})
	if err := errors.Join(append(cancelled.Errors, err)...); err != nil {
		log.Fatal(err)
	}
	ended, err := c.Wait(ctx, ref)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(ended[0].State)
	// Output:
	// 1 train PENDING
	// CANCELLED
}

// The client skips a controller that is down.
func ExampleNew_failover() {
	down, up := start(&controller{}), start(&controller{})
	down.stop()
	defer up.stop()

	c, err := client.New([]string{down.address, up.address}, client.WithRetryTimeout(30*time.Second))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	jobs, err := c.Jobs(context.Background(), client.JobFilter{})
	fmt.Println(len(jobs), err)
	// Output: 0 <nil>
}

// Repeating a submission with the same key returns the same job.
func ExampleClient_Submit() {
	server := start(&controller{})
	defer server.stop()
	c, err := client.New([]string{server.address})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	key, jobs := client.NewRequestKey(), []core.Submission{sleepJob(1000)}
	for range 2 {
		submitted, err := c.Submit(context.Background(), key, jobs)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(submitted.Jobs, "duplicate:", submitted.Duplicate)
	}
	// Output:
	// [1] duplicate: false
	// [1] duplicate: true
}

// A token is enough to verify the controller and to authenticate.
func ExampleWithToken() {
	server := startWithTLS()
	defer server.stop()
	ctx := context.Background()

	c, err := client.New([]string{server.address}, client.WithToken(server.token("alice")))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	tokens, err := c.Tokens(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("token of", tokens[0].Name)

	err = c.Drain(ctx, []string{"n1"}, "maintenance") // requires the operator role
	fmt.Println("denied:", core.KindOf(err) == core.Denied)
	// Output:
	// token of alice
	// denied: true
}

// This example authenticates with a client certificate (mutual TLS).
func ExampleLoadTLS() {
	server := startWithTLS()
	defer server.stop()

	config, err := client.LoadTLS("prod", client.TLSFiles{
		CA:   filepath.Join(server.dir, "ca.pem"),
		Cert: filepath.Join(server.dir, "alice.pem"),
		Key:  filepath.Join(server.dir, "alice.key"),
	})
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.New([]string{server.address}, client.WithTLS(config))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	token, _, err := c.CreateToken(context.Background(), client.TokenRequest{Role: core.TokenUser, Life: time.Hour})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("created by", token.CreatedBy)
	// Output: created by alice
}
