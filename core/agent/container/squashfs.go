package container

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core/internal/chans"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/containerlink"
)

const (
	superblockBytes = 96
	inheritedImage  = "/proc/self/fd/3"
)

// openSquashfs returns a directory with the image's files, all of which belong to the user.
func (r *rootfs) openSquashfs(ctx context.Context, t *task) (string, error) {
	target := filepath.Join(r.dir, "image")
	if err := os.MkdirAll(target, 0o755); err != nil {
		return "", err
	}
	// squashfuse_ll is faster, but cannot give the files to another owner.
	program, options := "squashfuse_ll", "ro"
	if findProgram(program) == "" || !belongsToRoot(io.NewSectionReader(r.Image.File, r.Image.Offset, math.MaxInt64-r.Image.Offset)) {
		program, options = "squashfuse", "ro,uid=0,gid=0,kernel_cache,entry_timeout=86400,attr_timeout=86400"
	}
	if r.Image.Offset != 0 {
		options += fmt.Sprint(",offset=", r.Image.Offset)
	}
	why := r.mountFUSE(ctx, program, r.Image.File, "-o", options, inheritedImage, target)
	if why == nil || ctx.Err() != nil {
		r.version = versionOf(r.Image, r.ImageName)
		return target, why
	}
	return r.unpack(ctx, t, why)
}

var errOverwritten = errors.New("the file was overwritten while the container had it mounted: " +
	"start a new container, and replace images with mv, not cp")

func (r *rootfs) overwritten() bool {
	return r.version != "" && r.version != versionOf(r.Image, r.ImageName)
}

// belongsToRoot reports whether the only user and group ID in a squashfs is 0.
func belongsToRoot(image io.ReaderAt) bool {
	number := func(offset uint64, size int) uint64 {
		var field [8]byte
		if _, err := image.ReadAt(field[:size], int64(offset&math.MaxInt64)); err != nil {
			return math.MaxUint64
		}
		return binary.LittleEndian.Uint64(field[:])
	}
	const idCount, idTable, uncompressed = 26, 48, 0x8000
	return number(idCount, 2) == 1 && number(number(number(idTable, 8), 8), 6) == uncompressed|4 // a block of four zeros
}

// unpack unpacks the image once for the job's containers on this node, and says why.
func (r *rootfs) unpack(ctx context.Context, t *task, why error) (string, error) {
	info, err := r.Image.File.Stat()
	if err != nil {
		return "", err
	}
	name := "image-" + containerlink.Hash(r.ImageName, fmt.Sprint(info.Sys().(*syscall.Stat_t).Ino, info.Size(), info.ModTime().UnixNano()))
	dir := filepath.Join(containerlink.Dir(r.Tmp), name)
	unlock, err := lock(ctx, filepath.Dir(dir), name)
	if err != nil {
		return "", err
	}
	defer unlock()
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	program := findProgram("unsquashfs")
	if program == "" {
		return "", fmt.Errorf("cannot mount it (%w) or unpack it: install squashfuse or squashfs-tools on this node", why)
	}
	fmt.Fprintf(t.notes, "rowel: unpacking image %s, because it cannot be mounted: %v\n", r.ImageName, why)
	partial := dir + ".partial"
	_ = os.RemoveAll(partial) // of a keeper that was killed
	if err = r.runUnsquashfs(ctx, program, partial); err == nil {
		err = os.Rename(partial, dir)
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(partial))
	}
	return dir, nil
}

// runUnsquashfs unpacks the image into a new directory, without its devices.
func (r *rootfs) runUnsquashfs(ctx context.Context, program, dir string) (err error) {
	version, _ := exec.CommandContext(ctx, program, "-version").Output() // old ones exit with 1
	words := []string{"-no-progress", "-no-xattrs", "-da", "32", "-fr", "32", "-p", fmt.Sprint(runtime.GOMAXPROCS(0)), "-d", dir}
	image := r.Image.File
	if r.Image.Offset != 0 && regexp.MustCompile(`version 4\.[0-3]\b`).Match(version) { // these lack -o
		if image, err = os.CreateTemp(r.dir, "squashfs-"); err == nil {
			defer image.Close()
			defer os.Remove(image.Name())
			_, err = io.Copy(image, io.NewSectionReader(r.Image.File, r.Image.Offset, math.MaxInt64-r.Image.Offset))
		}
		if err != nil {
			return fmt.Errorf("copy its file system for unsquashfs: %w", err)
		}
	} else if r.Image.Offset != 0 {
		words = append(words, "-o", fmt.Sprint(r.Image.Offset))
	}
	var messages bytes.Buffer
	unsquashfs := exec.CommandContext(ctx, program, append(words, inheritedImage)...)
	unsquashfs.ExtraFiles, unsquashfs.Stderr = []*os.File{image}, &messages
	unsquashfs.SysProcAttr = userNamespace(1, 1) // root would set the owners
	if err := unsquashfs.Run(); unsquashfs.ProcessState == nil {
		return err
	}
	const skippedDevices = 2
	code := unsquashfs.ProcessState.ExitCode()
	complete := code == 0 || code == skippedDevices
	if regexp.MustCompile(`version 4\.[0-4]\b`).Match(version) { // 4.3 exits with 0 after losing files, and 4.4 with 1 for a device
		list := exec.CommandContext(ctx, program, append([]string{"-ll"}, unsquashfs.Args[1:]...)...)
		var unreadable bytes.Buffer
		list.ExtraFiles, list.Stderr = unsquashfs.ExtraFiles, &unreadable
		listing, err := list.Output()
		complete = code >= 0 && err == nil && unreadable.Len() == 0 && hasListedFiles(dir, string(listing))
	}
	if !complete {
		last := oneLine(messages.Bytes()[max(messages.Len()-300, 0):])
		return fmt.Errorf("unsquashfs: %v: %s; the image is corrupt, or the node's disk is full", unsquashfs.ProcessState, last)
	}
	return nil
}

// hasListedFiles reports whether dir has each regular file of "unsquashfs -ll", with its size.
func hasListedFiles(dir, listing string) bool {
	files := regexp.MustCompile(`(?m)^-.*? (\d+) \S+ \S+ (` + regexp.QuoteMeta(dir) + `/.*)$`)
	return !slices.ContainsFunc(files.FindAllStringSubmatch(listing, -1), func(file []string) bool {
		info, err := os.Lstat(file[2])
		return errors.Is(err, os.ErrNotExist) || err == nil && fmt.Sprint(info.Size()) != file[1]
	})
}

// fuseServer is the process behind a FUSE mount.
type fuseServer struct {
	name string
	done chan struct{}
}

func (s *fuseServer) exited() bool {
	return chans.Closed(s.done)
}

// ignoreSignals keeps a FUSE process alive while a job's tasks handle SIGTERM.
const ignoreSignals = `trap '' HUP INT QUIT TERM USR1 USR2 ALRM; exec "$@"`

// mountFUSE starts a FUSE program whose last argument is its mount point, and waits for the mount. The keeper's exit
// kills the program.
func (r *rootfs) mountFUSE(ctx context.Context, name string, image *os.File, arguments ...string) error {
	program, target := findProgram(name), arguments[len(arguments)-1]
	if program == "" {
		return fmt.Errorf("%s is not installed", name)
	}
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		return err
	}
	_ = device.Close()
	var before, now unix.Stat_t
	if err := unix.Stat(target, &before); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(r.dir, name+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	process := exec.Command("/bin/sh", slices.Concat([]string{"-c", ignoreSignals, "sh", program, "-f"}, arguments)...)
	process.Stdout, process.Stderr, process.ExtraFiles = log, log, []*os.File{image}
	if err := process.Start(); err != nil {
		return err
	}
	server := &fuseServer{name: name, done: make(chan struct{})}
	go func() {
		defer close(server.done)
		_ = process.Wait() // its log says why
	}()
	go func() {
		select {
		case <-r.lifetime:
			_ = process.Process.Kill()
		case <-server.done:
		}
	}()
	for ; !server.exited() && ctx.Err() == nil; time.Sleep(time.Millisecond / 2) {
		if err := unix.Stat(target, &now); err == nil && now.Dev != before.Dev {
			r.mounts, r.servers = append(r.mounts, target), append(r.servers, server)
			return nil
		} else if err != nil && err != unix.EINTR {
			fmt.Fprintln(log, "root directory:", err)
			break
		}
	}
	_ = process.Process.Kill()
	<-server.done
	_ = unix.Unmount(target, unix.MNT_DETACH) // if it got that far
	return fmt.Errorf("%s failed: %s", name, tail(log.Name()))
}
