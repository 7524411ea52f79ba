package e2e

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// BenchmarkTLS submits to a controller in TLS and to one without, by turns, and reports how
// many times as many a second the first takes: the median of b.N pairs.
func BenchmarkTLS(b *testing.B) {
	open := newCluster(b, 1, "")
	secure := (&cluster{t: b, dir: b.TempDir(), secure: newAuthority(b)}).form(1, "", "")
	for _, clients := range []int{1, 16} {
		b.Run("clients="+strconv.Itoa(clients), func(b *testing.B) {
			var ratios []float64
			for range b.N {
				inTheClear := open.submitAll(b, clients, 400)
				ratios = append(ratios, inTheClear.Seconds()/secure.submitAll(b, clients, 400).Seconds())
			}
			slices.Sort(ratios)
			b.ReportMetric(ratios[len(ratios)/2], "tls/clear")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// submitAll returns how long some clients, each with a connection of its own, take for so many
// submissions.
func (c *cluster) submitAll(b *testing.B, clients, jobs int) time.Duration {
	b.Helper()
	job := c.script("bench", "true")
	var group sync.WaitGroup
	began := time.Now()
	for range clients {
		group.Go(func() {
			client, err := api.New([]string{c.replicas[0].api}, append(slices.Clip(c.replicas[0].options), api.WithRetryTimeout(30*time.Second))...)
			if err != nil {
				b.Error(err)
				return
			}
			defer client.Close()
			for range jobs / clients {
				if _, err := client.Submit(context.Background(), api.NewRequestKey(), []core.Submission{job}); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
	return time.Since(began)
}
