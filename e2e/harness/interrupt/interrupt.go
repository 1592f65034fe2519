// Package interrupt runs a command, and interrupts it at one of its writes. A write is a system call that makes a change
// visible: it renames, links or deletes a file.
//
// strace cannot do that, because it counts the calls of each thread apart, and Go moves between threads. So the test's
// own binary runs the command under a seccomp filter, and answers its calls.
package interrupt

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Mode is what happens at the chosen write.
type Mode string

// The modes.
const (
	Fail Mode = "fail" // the write fails with EIO, and the command goes on
	Kill Mode = "kill" // the command is killed in place of the write, so that the caller can cut the power
)

// Name is the name under which the binary must be installed.
const Name = "interrupt"

// Announcement begins the line of the output that names the interrupted write. It is missing if there were fewer writes.
const Announcement = "interrupted at "

// Command returns the command line that interrupts argv at write number n, which begins with 1.
func Command(mode Mode, n int, argv ...string) []string {
	return append([]string{"/usr/local/bin/" + Name, string(mode), strconv.Itoa(n)}, argv...)
}

// Main does the work of Command, and exits, if this binary was started in that way.
func Main() {
	if filepath.Base(os.Args[0]) != Name {
		return
	}

	n, _ := strconv.Atoi(os.Args[2])
	cmd := exec.Command(os.Args[3], os.Args[4:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	listener, err := startFiltered(cmd)
	if err != nil {
		fmt.Println(err)
		os.Exit(125)
	}

	go answer(listener, cmd.Process, Mode(os.Args[1]), n)
	_ = cmd.Wait()
	os.Exit(cmd.ProcessState.ExitCode() & 0xff)
}

// pathArgument is the position of the path that each system call changes.
var pathArgument = map[int32]int{unix.SYS_RENAMEAT: 3, unix.SYS_RENAMEAT2: 3, unix.SYS_UNLINKAT: 1, unix.SYS_SYMLINKAT: 2}

// startFiltered installs the filter in a thread of its own, whose children inherit it.
func startFiltered(cmd *exec.Cmd) (listener uintptr, err error) {
	program := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}}
	for call := range pathArgument {
		program = append(program,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: uint32(call), Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF})
	}
	program = append(program, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW})

	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		filter := unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}
		fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER,
			uintptr(unsafe.Pointer(&filter)))
		if errno != 0 {
			done <- fmt.Errorf("seccomp: %w", errno)
			return
		}
		listener = fd
		done <- cmd.Start()
	}()
	err = <-done
	return listener, err
}

// notification and response are seccomp_notif and seccomp_notif_resp of linux/seccomp.h.
type notification struct {
	id         uint64
	pid, flags uint32
	call       int32
	arch       uint32
	pointer    uint64
	args       [6]uint64
}

type response struct {
	id    uint64
	value int64
	err   int32
	flags uint32
}

// unimportant matches temporary files, the log of decisions, and the two dozen units of elastic-etcd after the first.
var unimportant = regexp.MustCompile(`^/tmp/|^/proc/|/\.[^/]*$|\.tmp$|elastic-etcd-restoring/|/history/(changes|ends|vitals)/|` +
	`^/etc/systemd/system/(elastic-etcd-([^e]|endpoints.timer)|elastic-etcd\.|libpod|docker)`)

func answer(listener uintptr, command *os.Process, mode Mode, n int) {
	for seen, last := 0, ""; ; {
		var call notification
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&call)))
		if errno != 0 { // a signal has interrupted one of the two sides
			continue
		}

		reply := response{id: call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		path := call.path()
		isRetry := call.call == unix.SYS_UNLINKAT && path == last // Go first tries to delete a directory as a file
		if call.changes(path) && !isRetry && !unimportant.MatchString(path) {
			seen, last = seen+1, ""
			if call.call == unix.SYS_UNLINKAT {
				last = path
			}
			if seen == n {
				fmt.Println(Announcement + path)
				reply = response{id: call.id, err: -int32(unix.EIO)}
			}
		}

		if reply.err != 0 && mode == Kill {
			_ = command.Kill()
			return
		}
		_, _, _ = unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&reply)))
	}
}

// changes is false for the deletion of a file that does not exist.
func (n notification) changes(path string) bool {
	_, err := os.Lstat(path)
	return n.call != unix.SYS_UNLINKAT || !errors.Is(err, os.ErrNotExist)
}

func (n notification) path() string {
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", n.pid))
	if err != nil {
		return ""
	}
	defer memory.Close()

	at, text := pathArgument[n.call], make([]byte, unix.PathMax)
	_, _ = memory.ReadAt(text, int64(n.args[at])) // the read may end early, after the path
	name, _, _ := bytes.Cut(text, []byte{0})
	if filepath.IsAbs(string(name)) {
		return string(name)
	}

	dir, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", n.pid, int32(n.args[at-1])))
	return filepath.Join(dir, string(name))
}
