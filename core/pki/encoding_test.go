package pki

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

func TestFilesAreReadAsWindowsSavesThem(t *testing.T) {
	for _, saved := range []encoding.Encoding{unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)} {
		s := newSite(t, "prod")
		files := s.issue(nodeOne(), time.Now(), time.Hour)
		for _, path := range []string{files.CA, files.Cert, files.Key} {
			text := strings.ReplaceAll(string(must(os.ReadFile(path))), "\n", "\r\n")
			s.write(filepath.Base(path), must(saved.NewEncoder().Bytes([]byte(text))))
		}
		if _, err := Open(files, "prod", "n1", Agent); err != nil {
			t.Errorf("%v: %v", saved, err)
		}
	}
}
