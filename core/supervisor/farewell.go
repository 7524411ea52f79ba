package supervisor

import (
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// farewellTime is how long the parent waits for a child that has announced its exit code on the farewell pipe. The
// kernel cannot end a process while one of its threads waits for a hung disk.
const farewellTime = time.Second

// farewellFunc returns the function with which the child announces its exit code.
func farewellFunc(pipe *os.File) func(code int) {
	return func(code int) {
		_, _ = pipe.Write([]byte{byte(code)})
		closeSockets()
	}
}

// closeSockets closes the child's connections and frees its ports. A process that cannot exit would keep them, and its
// peers would wait for their timeouts. Other goroutines still use the descriptors, so each is replaced by /dev/null.
func closeSockets() {
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return // the peers time out
	}
	defer null.Close()
	descriptors, _ := os.ReadDir("/proc/self/fd") // likewise
	for _, descriptor := range descriptors {
		fd, _ := strconv.Atoi(descriptor.Name()) // decimal in /proc
		_, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
		isSocket := err == nil
		isOutput := fd <= unix.Stderr || fd == logFD // the journal is a socket too
		if isSocket && !isOutput {
			_ = unix.Dup3(int(null.Fd()), fd, unix.O_CLOEXEC)
		}
	}
}

// overdue returns a channel that receives the child's exit code, farewellTime after the child has announced it.
func overdue(pipe *os.File) <-chan int {
	late := make(chan int, 1)
	go func() {
		defer pipe.Close()
		code := make([]byte, 1)
		if _, err := pipe.Read(code); err != nil {
			return // the child exited without announcing it, and Wait has its status
		}
		time.Sleep(farewellTime)
		late <- int(code[0])
	}()
	return late
}
