package selinux

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/sysroot"
)

// Host is the Kernel whose /sys and /proc are below Root. The zero value is this machine.
type Host struct{ Root string }

// permissiveDomain is the flag of an access decision that is only logged (AVD_FLAGS_PERMISSIVE).
const permissiveDomain = 1

func (h Host) Systemd() Label {
	if text(h.selinuxfs("enforce")) != "1" {
		return ""
	}
	return Label(text(filepath.Join("/", h.Root, "proc/1/attr/current")))
}

func (Host) File(path string) Label { return Label(trim(attribute(path))) }

func (h Host) Denies(process, object Label, class string, permissions ...string) bool {
	var wanted uint32
	for _, name := range permissions {
		if bit, err := strconv.Atoi(text(h.selinuxfs("class", class, "perms", name))); err == nil && bit > 0 {
			wanted |= 1 << (bit - 1)
		}
	}
	return isDenied(h.ask("access", process, object, class), wanted)
}

// isDenied reads an answer of the file access, as security_compute_av_flags(3) does.
func isDenied(answer string, wanted uint32) bool {
	var allowed, decided, auditAllow, auditDeny, sequence, flags uint32
	if _, err := fmt.Sscanf(answer, "%x %x %x %x %d %x", &allowed, &decided, &auditAllow, &auditDeny, &sequence, &flags); err != nil {
		return false
	}
	return wanted&^allowed != 0 && flags&permissiveDomain == 0
}

func (h Host) Transition(process, program Label) Label {
	return Label(h.ask("create", process, program, "process"))
}

// ask writes a question to a file of selinuxfs, and reads the answer from the same descriptor. It
// changes nothing. The answer is "" if the kernel gives none.
func (h Host) ask(file string, process, object Label, class string) string {
	f, err := os.OpenFile(h.selinuxfs(file), os.O_RDWR, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	if _, err := fmt.Fprintf(f, "%s %s %s", process, object, text(h.selinuxfs("class", class, "index"))); err != nil {
		return ""
	}
	answer := make([]byte, maxLabel)
	n, _ := f.Read(answer)
	return trim(answer[:n])
}

// maxLabel is the size of a page, which limits the kernel's answers.
const maxLabel = 4096

func (h Host) selinuxfs(names ...string) string {
	return filepath.Join("/", cmp.Or(h.Root, sysroot.Dir), "sys/fs/selinux", filepath.Join(names...))
}

// text returns the value in a file of the kernel, and "" if it cannot be read.
func text(path string) string {
	value, _ := os.ReadFile(path)
	return trim(value)
}

func trim(value []byte) string { return strings.TrimRight(string(value), "\x00\n") }
