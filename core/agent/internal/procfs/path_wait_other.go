//go:build !amd64 && !arm64

package procfs

// ownCalls returns the calls on files that only some architectures have.
func ownCalls() map[uintptr]callShape { return nil }
