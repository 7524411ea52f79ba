package failstop

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"
)

func TestFirstFatalErrorIsDeliveredOnceAfterIsolation(t *testing.T) {
	isolations := 0
	l := NewLatch(func() { isolations++ })
	l.Fail(DeathLogStore, io.ErrShortWrite, time.Now())
	l.Fail(DeathRaftStopped, io.EOF, time.Now())
	var kinds []string
	for death := range l.Died {
		kinds = append(kinds, death.Kind)
	}
	if !slices.Equal(kinds, []string{DeathLogStore}) || isolations != 1 || !l.Failed() {
		t.Errorf("delivered %v after %d isolations", kinds, isolations)
	}
}

func TestPackageCommentExplainsEveryKind(t *testing.T) {
	source, errSource := os.ReadFile("latch.go")
	doc, errDoc := os.ReadFile("doc.go")
	kinds := regexp.MustCompile(`Death\w+ += "(.+)"`).FindAllSubmatch(source, -1)
	if len(kinds) == 0 || errDoc != nil {
		t.Fatal("found no kinds or no comment:", errSource, errDoc)
	}
	for _, kind := range kinds {
		if !bytes.Contains(doc, fmt.Appendf(nil, "- %s: ", kind[1])) {
			t.Errorf("doc.go does not list %s", kind[1])
		}
	}
}
