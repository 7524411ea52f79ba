package step

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/rowelhq/rowel/core/wire"
)

// openInTerminal gives the first task a terminal, whose output is sent as standard output. The others get /dev/null.
func (t *task) openInTerminal() error {
	if t.rank > 0 {
		null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
		if err == nil {
			t.descriptors, t.childEnds, t.stderr = []*os.File{null, null, null}, []*os.File{null}, t.callerSink(true)
		}
		return err
	}
	master, slave, err := openTerminal()
	if err != nil {
		return fmt.Errorf("open a terminal: %w", err)
	}
	t.descriptors, t.childEnds = []*os.File{slave, slave, slave}, []*os.File{slave}
	t.stderr, t.pumps = t.callerSink(true), []*pump{newPump(master, t.callerSink(false), false)}
	if err := resize(master, t.crew.order.GetTerminal()); err != nil {
		return fmt.Errorf("size of the terminal: %w", err)
	}
	t.crew.pty = master
	t.crew.input.add(t.rank, hangingUp{master})
	return nil
}

// openRawTerminal returns a terminal that passes output on unchanged.
func openRawTerminal() (master, slave *os.File, err error) {
	if master, slave, err = openTerminal(); err != nil {
		return nil, nil, err
	}
	if _, err := term.MakeRaw(int(slave.Fd())); err != nil {
		return nil, nil, errors.Join(err, master.Close(), slave.Close())
	}
	return master, slave, nil
}

// hangingUp ends the input of a terminal as a person would: with Ctrl-D.
type hangingUp struct{ *os.File }

func (t hangingUp) Close() error {
	_, err := t.Write([]byte{4})
	return err
}

// openTerminal returns both ends of a new one: see pty(7).
func openTerminal() (master, slave *os.File, err error) {
	master, err = os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, nil, err
	}
	var number int
	err = control(master, func(fd int) (err error) {
		if number, err = unix.IoctlGetInt(fd, unix.TIOCGPTN); err != nil {
			return err
		}
		return unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)
	})
	if err == nil {
		slave, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		_ = master.Close()
		return nil, nil, err
	}
	return master, slave, nil
}

func resize(terminal *os.File, to *wire.WindowSize) error {
	size := &unix.Winsize{Row: uint16(to.GetRows()), Col: uint16(to.GetColumns())}
	return control(terminal, func(fd int) error { return unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, size) })
}

// control uses a file's descriptor and, unlike File.Fd, leaves it non-blocking.
func control(file *os.File, use func(fd int) error) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	failed := raw.Control(func(fd uintptr) { err = use(int(fd)) })
	return errors.Join(failed, err)
}
