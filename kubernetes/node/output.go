package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

const maxChunk = 1 << 16 // bytes of output in one message

// read answers a request for output beside everything else, until it is done or stopped. The leader limits their
// number for each user.
func (c *session) read(ctx context.Context, request *wire.ReadOutput) {
	ctx, cancel := context.WithCancel(ctx)
	number := request.GetRequest()
	c.mu.Lock()
	_, served := c.readers[number]
	if !served {
		c.readers[number] = cancel
	}
	c.mu.Unlock()
	if served {
		cancel()
		return
	}
	c.tasks.Go(func() {
		defer cancel()
		defer c.release(ctx, number)
		offset, err := c.serve(ctx, request)
		last := &wire.OutputChunk{Request: number, Done: true, Offset: offset}
		if err != nil {
			last.Error = err.Error()
		}
		_ = c.send(ctx, last) // stopped: nobody waits for it
	})
}

// stop ends a request if it is being served. Its number may be used again at once.
func (c *session) stop(number uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cancel, served := c.readers[number]; served {
		cancel()
		delete(c.readers, number)
	}
}

// release frees the number of a request that ended by itself; after a stop it is another's.
func (c *session) release(ctx context.Context, number uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() == nil {
		delete(c.readers, number)
	}
}

func (c *session) send(ctx context.Context, chunk *wire.OutputChunk) error {
	select {
	case c.chunks <- chunk:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// serve sends what the first pod wrote from the request's offset on, and returns where it
// stopped. Kubernetes keeps one stream of a pod's two: all of it is standard output.
func (c *session) serve(ctx context.Context, request *wire.ReadOutput) (uint64, error) {
	offset := request.GetOffset()
	if request.GetStream() == wire.OutputStream_OUTPUT_STREAM_STDERR {
		return offset, nil
	}
	this := attempt{core.JobID(request.GetJob().GetId()), request.GetJob().GetAttempt()}
	pod, err := c.node.startedPod(ctx, this, request.GetFollow())
	if pod == nil {
		return offset, err
	}
	log, err := c.node.Logs(ctx, pod.Namespace, pod.Name, request.GetFollow())
	if err != nil {
		return offset, fmt.Errorf("read the log of pod %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	defer log.Close()
	if _, err := io.CopyN(io.Discard, log, int64(offset)); err != nil {
		return offset, ignoreEnd(err)
	}
	data := make([]byte, maxChunk)
	for {
		n, err := log.Read(data)
		if n > 0 {
			chunk := &wire.OutputChunk{Request: request.GetRequest(), Data: bytes.Clone(data[:n]), Offset: offset}
			if err := c.send(ctx, chunk); err != nil {
				return offset, err
			}
			offset += uint64(n)
		}
		if err != nil {
			return offset, ignoreEnd(err)
		}
	}
}

// startedPod returns the first pod of an attempt, or nil if its container has not started and so has no log: the
// kubelet would answer with an error. With wait, it waits for the start or the end of the attempt.
func (n *node) startedPod(ctx context.Context, this attempt, wait bool) (*corev1.Pod, error) {
	labels := this.labels()
	labels[labelRank] = "0"
	for waited := false; ; waited = true {
		active := n.tracker.isActive(this)
		var pods corev1.PodList
		if err := n.Kubernetes.List(ctx, &pods, client.MatchingLabels(labels)); err != nil {
			return nil, fmt.Errorf("list the pods of job %d: %w", this.job, err)
		}
		switch {
		case len(pods.Items) > 0 && hasStarted(&pods.Items[0]):
			return &pods.Items[0], nil
		case len(pods.Items) == 0 && !active && !waited:
			return nil, fmt.Errorf("output not found: the pods of job %d were deleted or never created", this.job)
		case !active || !wait:
			return nil, nil
		}
		if err := pause(ctx, n.pace()); err != nil {
			return nil, err
		}
	}
}

func ignoreEnd(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
