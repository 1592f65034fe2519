package healthlog

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/sys/proc"
)

// kernel holds the Linux counters for etcd and its host. A counter that cannot be read is 0.
type kernel struct {
	Boot   string        `json:"boot,omitempty"`
	Uptime time.Duration `json:"uptime"`
	// Init is the start time of PID 1. It changes when a container is rebooted.
	Init       string `json:"init,omitempty"`
	NoPressure bool   `json:"-"`
	// Process identifies the etcd process as "PID@start time". It is empty if the process was not found.
	Process string `json:"process,omitempty"`
	Stopped bool   `json:"stopped,omitempty"`

	// Ran, Queued and Timeslices come from schedstat, and are summed over etcd's threads.
	Ran        time.Duration `json:"ran"`
	Queued     time.Duration `json:"queued"`
	Timeslices int64         `json:"turns"`
	Throttled  time.Duration `json:"throttled"`
	Stolen     time.Duration `json:"stolen"` // the average per processor
	Memory     time.Duration `json:"memory"`
	IOWait     time.Duration `json:"io_wait"`
	DiskBusy   time.Duration `json:"disk_busy"`

	Unanswered int64 `json:"unanswered"`

	// OOMFile is the cgroup file that counts the OOM kills in etcd's cgroup. OOMInode distinguishes it from the file of
	// a later cgroup with the same path.
	OOMFile      string `json:"oom_file,omitempty"`
	OOMInode     uint64 `json:"oom_inode,omitempty"`
	OOMKills     int64  `json:"oom_kills"`
	HostOOMKills int64  `json:"host_oom_kills"`
	// formerOOMKills is the current count in the OOMFile of the previous sample. It is negative if that file is gone.
	formerOOMKills int64
}

// tick is the unit of /proc/stat.
const tick = 10 * time.Millisecond

// hostFiles reads the files of the kernel below a root directory.
type hostFiles string

func readKernel(root hostFiles, pid int, dataDir string, last kernel) kernel {
	k := kernel{Boot: strings.TrimSpace(root.text("/proc/sys/kernel/random/boot_id")), formerOOMKills: -1}
	var uptime unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &uptime) // in LXC, /proc/uptime differs inside the timer's sandbox
	k.Uptime, k.NoPressure = time.Duration(uptime.Nano()), root.text("/proc/pressure/io") == ""
	_, k.Init = stateOf(proc.Of(string(root), 1))
	k.Stolen = root.stealTime()
	k.Memory, k.IOWait = root.pressure("memory", "full"), root.pressure("io", "some")
	k.DiskBusy = root.diskBusy(dataDir)
	k.HostOOMKills = root.count("/proc/vmstat", "oom_kill")
	if last.OOMFile != "" && root.inode(last.OOMFile) == last.OOMInode {
		k.formerOOMKills = root.count(last.OOMFile, "oom_kill")
	}

	process := "/proc/self" // for the network counters, if etcd's process is not visible
	if pid != 0 {
		process = fmt.Sprintf("/proc/%d", pid)
		k.addProcess(root, proc.Of(string(root), pid))
	}

	k.Unanswered = root.unansweredPackets(process)
	return k
}

// stateOf returns the state and the start time of a process. Both are empty if it does not exist.
func stateOf(p proc.Process) (state, started string) {
	stat := p.Stat()
	if stat.State == "" {
		return "", ""
	}
	return stat.State, strconv.FormatUint(stat.Starttime, 10)
}

func (k *kernel) addProcess(root hostFiles, p proc.Process) {
	state, started := stateOf(p)
	if started == "" {
		return
	}

	k.Process = strconv.Itoa(p.PID) + "@" + started
	k.Stopped = state == "T"
	threads, _ := os.ReadDir(p.Path("task"))
	for _, thread := range threads {
		times := strings.Fields(root.text(fmt.Sprintf("/proc/%d/task/%s/schedstat", p.PID, thread.Name())))
		k.Ran += time.Duration(number(times, 0))
		k.Queued += time.Duration(number(times, 1))
		k.Timeslices += number(times, 2)
	}

	groups := p.Cgroups()
	if dir, unified := cgroupOf(groups, "cpu"); unified {
		k.Throttled = time.Duration(root.count(dir+"/cpu.stat", "throttled_usec")) * time.Microsecond
	} else {
		k.Throttled = time.Duration(root.count(dir+"/cpu.stat", "throttled_time"))
	}

	dir, unified := cgroupOf(groups, "memory")
	file := dir + "/memory.oom_control"
	if unified {
		file = dir + "/memory.events"
	}

	if k.OOMInode = root.inode(file); k.OOMInode != 0 {
		k.OOMFile, k.OOMKills = file, root.count(file, "oom_kill")
	}
}

// cgroupOf returns the cgroup directory for a controller.
func cgroupOf(groups []procfs.Cgroup, controller string) (dir string, unified bool) {
	for _, group := range groups {
		switch {
		case slices.Contains(group.Controllers, controller):
			return filepath.Join("/sys/fs/cgroup", controller, group.Path), false
		case len(group.Controllers) == 0:
			dir = filepath.Join("/sys/fs/cgroup", group.Path)
		}
	}
	return dir, true
}

func (root hostFiles) text(path string) string {
	content, _ := os.ReadFile(filepath.Join(string(root), path))
	return string(content)
}

func (root hostFiles) inode(path string) uint64 {
	var stat unix.Stat_t
	_ = unix.Stat(filepath.Join(string(root), path), &stat)
	return stat.Ino
}

// line returns the fields of the first line of a file whose first field is first.
func (root hostFiles) line(path, first string) []string {
	for line := range strings.Lines(root.text(path)) {
		if strings.HasPrefix(line, first+" ") {
			return strings.Fields(line)
		}
	}
	return nil
}

func (root hostFiles) count(path, name string) int64 { return number(root.line(path, name), 1) }

func number(words []string, i int) int64 {
	if i < 0 || i >= len(words) {
		return 0
	}
	n, _ := strconv.ParseInt(strings.TrimPrefix(words[i], "total="), 10, 64)
	return n
}

func (root hostFiles) pressure(resource, share string) time.Duration {
	return time.Duration(number(root.line("/proc/pressure/"+resource, share), 4)) * time.Microsecond
}

func (root hostFiles) stealTime() time.Duration {
	stat := root.text("/proc/stat")
	all, _, _ := strings.Cut(stat, "\n")
	processors := max(strings.Count(stat, "\ncpu"), 1)
	return time.Duration(number(strings.Fields(all), 8)) * tick / time.Duration(processors)
}

// diskBusy returns the total time for which the block device of a directory has had requests in flight.
func (root hostFiles) diskBusy(dir string) time.Duration {
	var stat unix.Stat_t
	if unix.Stat(dir, &stat) != nil {
		return 0
	}
	device := uint64(stat.Dev)
	path := fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(device), unix.Minor(device))
	return time.Duration(number(strings.Fields(root.text(path)), 9)) * time.Millisecond
}

// unansweredPackets counts the packets that were not acknowledged in time or had no route, in the network namespace of a
// process. A paused peer does not increase the count, because its kernel still acknowledges packets.
func (root hostFiles) unansweredPackets(process string) int64 {
	// The last two counters cover the packets that this host's own firewall dropped.
	return root.columns(process+"/net/snmp", "OutNoRoutes") + root.columns(process+"/net/netstat", "TCPTimeouts", "TCPRetransFail", "TCPWinProbe")
}

// columns returns the sum of the wanted columns, in a file that begins with a line of names and a line of values.
func (root hostFiles) columns(path string, wanted ...string) (sum int64) {
	names, rest, _ := strings.Cut(root.text(path), "\n")
	values, _, _ := strings.Cut(rest, "\n")
	for _, name := range wanted {
		sum += number(strings.Fields(values), slices.Index(strings.Fields(names), name))
	}
	return sum
}
