package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

func leaveCommand() *cli.Command {
	return &cli.Command{
		Name:  "leave",
		Usage: "remove a controller from its cluster when its StatefulSet is scaled down",
		Description: `The preStop hook of controller pods. A pod whose ordinal is beyond the StatefulSet's replica count is removed
from the Raft configuration, so that the quorum no longer includes it. A pod that is only restarted stays a member.`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "statefulset", Value: "rowel", Usage: "`NAME` of the controllers' StatefulSet"},
			&cli.StringFlag{Name: "namespace", EnvVars: []string{"POD_NAMESPACE"}, Required: true, Usage: "`NAMESPACE` of the StatefulSet (required)"},
			&cli.StringFlag{Name: "pod", EnvVars: []string{"POD_NAME"}, Required: true, Usage: "`NAME` of the pod that is stopping (required)"},
			&cli.StringFlag{Name: "socket", Value: "/var/lib/rowel/rowel.sock", Usage: "`PATH` of the controller's Unix socket"},
		},
		OnUsageError: usageError,
		Action: func(c *cli.Context) error {
			config, err := ctrl.GetConfig()
			if err != nil {
				return core.Errorf(core.Unavailable, "load the Kubernetes client configuration: %w", err)
			}
			objects, err := client.New(config, client.Options{})
			if err != nil {
				return core.Errorf(core.Unavailable, "connect to Kubernetes: %w", err)
			}
			members, err := api.New([]string{"unix:" + c.String("socket")})
			if err != nil {
				return err
			}
			defer members.Close()
			ctx, cancel := context.WithTimeout(c.Context, leaveWithin)
			defer cancel()
			return leave(ctx, objects, members, client.ObjectKey{Namespace: c.String("namespace"), Name: c.String("statefulset")}, c.String("pod"))
		},
	}
}

// leaveWithin leaves the controller some of its pod's grace period to stop in.
const (
	leaveWithin = 45 * time.Second
	leavePause  = 200 * time.Millisecond
)

// members is what leave needs of a controller.
type members interface {
	RemoveMember(ctx context.Context, server string) error
}

// leave removes the controller in a pod from its cluster if its StatefulSet wants fewer. What is refused now may be done
// later: others leave at the same time, and a controller that stops as a voter takes a vote with it for good.
func leave(ctx context.Context, objects client.SubResourceClientConstructor, cluster members, set client.ObjectKey, pod string) error {
	ordinal, err := strconv.Atoi(strings.TrimPrefix(pod, set.Name+"-"))
	if err != nil {
		return core.Errorf(core.Invalid, "pod %s does not belong to StatefulSet %s", pod, set.Name)
	}
	controllers := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: set.Namespace, Name: set.Name}}
	var scale autoscalingv1.Scale
	if err := objects.SubResource("scale").Get(ctx, controllers, &scale); err != nil {
		return fmt.Errorf("read the StatefulSet's replica count: %w", err)
	}
	if wanted := int(scale.Spec.Replicas); wanted == 0 || ordinal < wanted {
		fmt.Fprintf(os.Stderr, "%s stays a member: the StatefulSet will restart it\n", pod)
		return nil
	}
	for {
		err := cluster.RemoveMember(ctx, pod)
		if err == nil || core.KindOf(err) == core.NotFound {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s is still a member; run `rowel member remove %s`: %w", pod, pod, err)
		case <-time.After(leavePause):
		}
	}
}
