package main

import (
	"context"
	"io"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/supervisor"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
	"github.com/rowelhq/rowel/kubernetes/node"
	"github.com/rowelhq/rowel/kubernetes/operator"
)

func operatorFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "address", EnvVars: []string{"ROWEL_ADDR"}, Value: "rowel-client:6817", Usage: "comma-separated `LIST` of Rowel controllers, as host:port"},
		&cli.StringFlag{Name: "cluster", Value: "rowel", Usage: "`NAME` of the Rowel cluster in its certificates"},
		&cli.StringFlag{Name: "user", Value: "rowel-operator", Usage: "user `NAME` in the operator's certificate; the user needs the admin role"},
		&cli.StringFlag{Name: "ca", DefaultText: "no TLS", Usage: "`FILE` with the Rowel cluster's CA certificate"},
		&cli.StringFlag{Name: "cert", DefaultText: "no TLS", Usage: "`FILE` with the operator's client certificate"},
		&cli.StringFlag{Name: "key", DefaultText: "no TLS", Usage: "`FILE` with the private key of the client certificate"},
		&cli.StringFlag{Name: "gpu", Value: "nvidia.com/gpu", Usage: "Kubernetes `RESOURCE` that counts a node's GPUs"},
		timeoutFlag("schedule-timeout", time.Minute, "`DURATION` that a job's pod may be refused or unschedulable, or its node NotReady"),
		timeoutFlag("start-timeout", 5*time.Minute, "`DURATION` that a job's pod may wait for its volumes and Secrets or retry its image"),
		&cli.BoolFlag{Name: "require-tenant", Usage: "submit RowelJobs only from namespaces with the annotation " + v1alpha1.UserAnnotation},
		&cli.StringFlag{Name: "namespace", EnvVars: []string{"POD_NAMESPACE"}, DefaultText: "the pod's namespace", Usage: "`NAMESPACE` of the Lease for leader election"},
		&cli.StringFlag{Name: "metrics", Value: "127.0.0.1:6822", Usage: "listen `ADDRESS` of /metrics; 0 disables it"},
		&cli.StringFlag{Name: "probes", Value: ":6823", Usage: "listen `ADDRESS` of /livez and /readyz; 0 disables them"},
		&cli.StringFlag{Name: "log", Value: "info", Usage: "log `LEVEL`: debug, info, warn or error"},
	}
}

func timeoutFlag(name string, value time.Duration, usage string) cli.Flag {
	return &cli.DurationFlag{Name: name, Value: value, Usage: usage, Action: func(_ *cli.Context, d time.Duration) error {
		if d <= 0 {
			return cli.Exit("invalid --"+name+" "+d.String()+": use a positive duration, such as 2m", core.ExitUsage)
		}
		return nil
	}}
}

func runOperator(c *cli.Context) error {
	if c.Args().Present() {
		return cli.Exit("unknown command "+c.Args().First()+": see rowel operator --help", core.ExitUsage)
	}
	log := supervisor.NewLogQueue(os.Stderr)
	defer log.Flush(time.Second)
	logger := log.Logger(hclog.LoggerOptions{Level: hclog.LevelFromString(c.String("log"))})
	ctrl.SetLogger(logrFrom(logger.Named("kubernetes")))
	options, err := cluster(c, logger)
	if err != nil {
		return err
	}
	controllers := strings.Split(c.String("address"), ",")
	client, err := apiclient.New(controllers, options...)
	if err != nil {
		return err
	}
	defer client.Close()

	config, err := ctrl.GetConfig()
	if err != nil {
		return core.Errorf(core.Unavailable, "load the Kubernetes client configuration: %w", err)
	}
	manager, err := ctrl.NewManager(config, managerOptions(c))
	if err != nil {
		return core.Errorf(core.Unavailable, "connect to Kubernetes: %w", err)
	}
	pods, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	fleet := &node.Fleet{
		Kubernetes: manager.GetClient(), Logs: logsOf(pods), Controllers: controllers, Dial: api.AgentDialer(options...),
		GPU: corev1.ResourceName(c.String("gpu")), Version: version, Logger: logger.Named("node"), Nodes: client, Jobs: client,
		ScheduleTimeout: c.Duration("schedule-timeout"), StartTimeout: c.Duration("start-timeout"),
	}
	jobs := &operator.Jobs{
		Client: manager.GetClient(), Cluster: client,
		Events: manager.GetEventRecorder("rowel-operator"), RequireTenant: c.Bool("require-tenant"),
	}
	if c.String("cert") != "" {
		jobs.DefaultUser = c.String("user") // naming it spares the controllers an account for it
	}
	for _, set := range []func() error{
		func() error { return node.Index(c.Context, manager.GetFieldIndexer(), &v1alpha1.RowelJob{}) },
		func() error { return jobs.SetupWithManager(manager) },
		func() error { return manager.Add(fleet) },
		func() error { return manager.AddHealthzCheck("ping", healthz.Ping) },
		func() error { return manager.AddReadyzCheck("ping", healthz.Ping) },
	} {
		if err := set(); err != nil {
			return err
		}
	}
	return manager.Start(c.Context)
}

func managerOptions(c *cli.Context) ctrl.Options {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, v1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			panic(err) // only if two types of these packages had one name
		}
	}
	return ctrl.Options{
		Scheme:                        scheme,
		Metrics:                       metricsserver.Options{BindAddress: c.String("metrics")},
		HealthProbeBindAddress:        c.String("probes"),
		LivenessEndpointName:          "/livez",
		LeaderElection:                true,
		LeaderElectionID:              "rowel-operator",
		LeaderElectionNamespace:       c.String("namespace"),
		LeaderElectionReleaseOnCancel: true, // main returns once the manager has stopped
	}
}

// cluster returns how the controllers of the Rowel cluster are spoken to.
func cluster(c *cli.Context, logger hclog.Logger) ([]apiclient.Option, error) {
	files := pki.Files{CA: c.String("ca"), Cert: c.String("cert"), Key: c.String("key")}
	if files == (pki.Files{}) {
		logger.Warn("connecting to the Rowel cluster without TLS: set --ca, --cert and --key")
		return nil, nil
	}
	credentials, err := pki.Open(files, c.String("cluster"), c.String("user"), pki.User)
	if err != nil {
		return nil, err
	}
	go func() { _ = credentials.Follow(c.Context, logger.Named("tls")) }() // it only ends with the process
	return []apiclient.Option{apiclient.WithTLS(credentials.Client())}, nil
}

func logsOf(pods kubernetes.Interface) node.Logs {
	return func(ctx context.Context, namespace, pod string, follow bool) (io.ReadCloser, error) {
		return pods.CoreV1().Pods(namespace).GetLogs(pod, &corev1.PodLogOptions{Container: node.Container, Follow: follow}).Stream(ctx)
	}
}
