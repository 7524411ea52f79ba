package supervisor

import (
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// A process whose thread waits for a disk that does not answer cannot end: the kernel
// keeps it until the disk does. So a child says on a pipe with which code it ends, and
// its parent waits for it no longer than this.
const farewellTime = time.Second

// farewellFunc returns the function with which the child says that.
func farewellFunc(pipe *os.File) func(code int) {
	return func(code int) {
		_, _ = pipe.Write([]byte{byte(code)})
		closeSockets()
	}
}

// closeSockets ends the child's connections and frees its ports. A process that the kernel keeps would keep them too, and
// its peers would have to wait for their timeouts. Other goroutines still use the numbers, so these become /dev/null.
func closeSockets() {
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return // the peers time out
	}
	defer null.Close()
	descriptors, _ := os.ReadDir("/proc/self/fd") // likewise
	for _, descriptor := range descriptors {
		fd, _ := strconv.Atoi(descriptor.Name()) // decimal in /proc
		_, noSocket := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
		isOutput := fd <= unix.Stderr || fd == logFD // the journal is a socket too
		if noSocket == nil && !isOutput {
			_ = unix.Dup3(int(null.Fd()), fd, unix.O_CLOEXEC)
		}
	}
}

// overdue returns a channel that receives the code of a child that has said farewell and
// should have been gone for farewellTime.
func overdue(pipe *os.File) <-chan int {
	late := make(chan int, 1)
	go func() {
		defer pipe.Close()
		code := make([]byte, 1)
		if _, err := pipe.Read(code); err != nil {
			return // it ended without a word: whoever waits for it knows how
		}
		time.Sleep(farewellTime)
		late <- int(code[0])
	}()
	return late
}
