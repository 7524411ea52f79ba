package supervisor

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

// sink is a log whose behaviour a test chooses.
type sink struct {
	mu     sync.Mutex
	text   bytes.Buffer
	before func() error
}

func (s *sink) Write(p []byte) (int, error) {
	s.mu.Lock()
	before := s.before
	s.mu.Unlock()
	if before != nil {
		if err := before(); err != nil {
			return 0, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(p)
}

func (s *sink) set(before func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.before = before
}

// counts returns the number of ordinary lines, and the sum of the lines that are reported as dropped.
func (s *sink) counts() (written, dropped int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, match := range regexp.MustCompile(`log lines were dropped: lines=(\d+)`).FindAllStringSubmatch(s.text.String(), -1) {
		n, _ := strconv.Atoi(match[1])
		dropped += n
	}
	return strings.Count(s.text.String(), "ordinary"), dropped
}

func TestPromptLogHasEachLineWhenWriteReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &sink{}
		to.set(func() error {
			time.Sleep(promptWrite / 2)
			return nil
		})
		logger := NewLogQueue(to).Logger(hclog.LoggerOptions{})
		for line := 1; line <= 500; line++ {
			logger.Info("ordinary")
			if written, _ := to.counts(); written != line {
				t.Fatalf("after line %d the log has %d", line, written)
			}
		}
	})
}

func TestBlockedLogCostsOnlyLinesAndTheyAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to, read := &sink{}, make(chan struct{})
		to.set(func() error {
			<-read
			return nil
		})
		queue := NewLogQueue(to)
		logger := queue.Logger(hclog.LoggerOptions{Level: hclog.Error})
		const lines = 3000
		began := time.Now()
		for range lines {
			logger.Error("ordinary", "padding", strings.Repeat("x", 1000))
		}
		if waited := time.Since(began); waited > maxAllowance+promptWrite {
			t.Errorf("the daemon has waited for %v", waited)
		}
		began = time.Now()
		queue.Flush(time.Second)
		total, unreported := queue.Dropped()
		if time.Since(began) != time.Second || total == 0 || unreported != total {
			t.Errorf("a flush took %v, with %d of %d dropped lines untold", time.Since(began), unreported, total)
		}

		close(read)
		queue.Flush(time.Second)
		written, dropped := to.counts()
		if _, unreported := queue.Dropped(); written+dropped != lines || uint64(dropped) != total || unreported != 0 {
			t.Errorf("%d lines were written and %d reported, of %d dropped", written, dropped, total)
		}
	})
}

func TestLogRecoversFromEachBlockage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &sink{}
		queue := NewLogQueue(to)
		line := []byte(strings.Repeat("x", 1024-len("ordinary\n")) + "ordinary\n")
		const fitting = maxQueuedBytes / 1024
		for blockage := 1; blockage <= 2; blockage++ {
			read := make(chan struct{})
			to.set(func() error {
				<-read
				time.Sleep(promptWrite / 2)
				return nil
			})
			began := time.Now()
			for range fitting + 7 {
				_, _ = queue.Write(line)
			}
			if waited := time.Since(began); waited != maxAllowance+promptWrite {
				t.Errorf("blockage %d: the daemon has waited for %v", blockage, waited)
			}

			close(read)
			began = time.Now()
			queue.Flush(time.Hour)
			if waited := time.Since(began); waited == time.Hour {
				t.Errorf("blockage %d: the flush has missed the end", blockage)
			}
			_, _ = queue.Write(line)
			if written, dropped := to.counts(); written != blockage*(fitting+1) || dropped != blockage*7 {
				t.Errorf("blockage %d: %d lines were written and %d reported", blockage, written, dropped)
			}
			time.Sleep(time.Minute)
		}
	})
}

func TestLineThatIsLongerThanTheQueueIsWritten(t *testing.T) {
	to := &sink{}
	queue := NewLogQueue(to)
	fmt.Fprintln(queue, "ordinary", strings.Repeat("x", maxQueuedBytes))
	queue.Flush(time.Minute)
	if written, _ := to.counts(); written != 1 {
		t.Error("it was dropped")
	}
}

func TestDroppedLinesAreReportedInTheFormatOfTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &smallDisk{}
		logger := NewLogQueue(disk).Logger(hclog.LoggerOptions{JSONFormat: true})
		logger.Info("dropped")
		synctest.Wait()
		disk.room = 1000
		logger.Info("written")
		synctest.Wait()
		if text := disk.text.String(); !strings.Contains(text, `"lines":1`) {
			t.Errorf("the log is %q", text)
		}
	})
}

func TestSlowLogTakesASmallShareOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &sink{}
		to.set(func() error {
			time.Sleep(40 * time.Millisecond)
			return nil
		})
		queue := NewLogQueue(to)
		var waited time.Duration
		for line := range 1000 {
			began := time.Now()
			fmt.Fprintln(queue, "ordinary", line)
			waited += time.Since(began)
			time.Sleep(50 * time.Millisecond)
		}
		queue.Flush(time.Second)
		if written, _ := to.counts(); written != 1000 || waited > 3*time.Second {
			t.Errorf("%d lines were written, and the daemon has waited for %v of 50 s", written, waited)
		}
	})
}

func TestLinesThatAFullDiskRefusesAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &sink{}
		to.set(func() error { return syscall.ENOSPC })
		logger := NewLogQueue(to).Logger(hclog.LoggerOptions{})
		for range 5 {
			logger.Info("ordinary")
		}
		to.set(nil)
		logger.Info("ordinary")
		synctest.Wait()
		if written, dropped := to.counts(); written != 1 || dropped != 5 {
			t.Errorf("%d lines were written and %d reported", written, dropped)
		}
	})
}

// smallDisk takes a limited number of bytes.
type smallDisk struct {
	text bytes.Buffer
	room int
}

func (d *smallDisk) Write(p []byte) (int, error) {
	written, _ := d.text.Write(p[:min(len(p), d.room)])
	d.room -= written
	if written < len(p) {
		return written, syscall.ENOSPC
	}
	return written, nil
}

func TestLineAfterATornOneBeginsAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &smallDisk{room: 3}
		queue := NewLogQueue(disk)
		fmt.Fprintln(queue, "first")
		fmt.Fprintln(queue, "second")
		synctest.Wait()
		disk.room = 1000
		fmt.Fprintln(queue, "third")
		synctest.Wait()
		if text := disk.text.String(); !strings.HasPrefix(text, "fir\nthird\n") || strings.Contains(text, "\n\n") {
			t.Errorf("the log is %q", text)
		}
	})
}

func TestLineThatArrivesInPartsStaysOneLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &sink{}
		queue := NewLogQueue(to)
		fmt.Fprint(queue, "ordi")
		fmt.Fprint(queue, "nary\n")
		if written, _ := to.counts(); written != 1 {
			t.Errorf("the log has %q", to.text.String())
		}
	})
}
