package risk

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/sys/proc"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// PatroniReboots is the code of the risk that a scheduled reboot meets an old Patroni.
const PatroniReboots Code = "patroni-scheduled-reboots"

// ScheduledReboot is something on this host that stops etcd by itself, whether or not Patroni is paused.
type ScheduledReboot struct {
	By     string
	Remedy advice.Advice
}

// patroniReboots reports the scheduled reboots if an old Patroni must be paused for each of them. It includes paused
// clusters, because they will be resumed.
func patroniReboots(f Facts) (risks []Risk) {
	change := patroni.Change{Auth: f.Status.Auth == joiner.AuthOn, Running: patroni.Releases(f.Status.Cluster.Members)}
	exposed := patroni.Judge(f.Patroni, change).NeedPause()
	for _, reboot := range f.Reboots {
		harm := func(patroni.Cluster) string {
			return format.Printable(reboot.By) + " reboots this host without pausing Patroni, which may demote the primary"
		}
		risks = append(risks, perPatroni(exposed, PatroniReboots, Soon, harm, func(g patroni.Group) Remedy {
			return Remedy{advice.Of("%s. Until then, %s", g.Clusters[0].HowToUpgrade(), reboot.Remedy)}
		})...)
	}
	return risks
}

// hostFiles reads the files of a host below a root directory. A file that cannot be read is empty.
type hostFiles string

func (root hostFiles) read(file string) string {
	text, _ := boundedfile.Read(filepath.Join(string(root), file))
	return string(text)
}

// glob returns the matches of each pattern in turn, as paths on the host.
func (root hostFiles) glob(patterns ...string) (files []string) {
	for _, pattern := range patterns {
		matches, _ := fs.Glob(os.DirFS(string(root)), strings.TrimPrefix(pattern, "/"))
		for _, match := range matches {
			files = append(files, "/"+match)
		}
	}
	return files
}

// lastSetting returns the value that the last match of a pattern has captured, and its file.
func (root hostFiles) lastSetting(setting *regexp.Regexp, files []string) (value, in string) {
	for _, file := range files {
		for _, match := range setting.FindAllStringSubmatch(root.read(file), -1) {
			value, in = strings.ToLower(match[1]), file
		}
	}
	return value, in
}

var (
	aptReboots      = regexp.MustCompile(`(?mi)^\s*(?:Unattended-Upgrade::)?Automatic-Reboot\s+"?(\w+)`)
	dnfReboots      = regexp.MustCompile(`(?m)^reboot\s*=\s*([\w-]+)`)
	zincatiUpdates  = regexp.MustCompile(`(?m)^\s*(?:updates\.)?enabled\s*=\s*(\w+)`)
	zincatiStrategy = regexp.MustCompile(`(?m)^\s*(?:updates\.)?strategy\s*=\s*"(\w+)`)
	// aptIgnores matches the names that apt skips, such as 50unattended-upgrades.ucf-old.
	aptIgnores = regexp.MustCompile(`~$|\.`)
	// reboots does not match cron's @reboot, or the file /run/reboot-required.
	reboots         = regexp.MustCompile(`(?:^|[\s;&|/="'])(?:reboot|shutdown\s+-r)(?:$|[\s;&|"'])`)
	holds           = regexp.MustCompile(`\belastic-etcd\s+hold\b`)
	dropsProtection = regexp.MustCompile(`-protect-patroni=(?i:f|0|no|off)`)
	onlyPrints      = regexp.MustCompile(`\b(?:echo|logger|printf)\s[^;&|]*|\bhold\s+--release`)
)

// scheduledReboots finds what reboots the host whose files are below dir.
func scheduledReboots(dir string) []ScheduledReboot {
	root := hostFiles(cmp.Or(dir, "/"))
	return slices.Concat(root.updateAgents(), root.packageManagers(), root.jobs())
}

func (root hostFiles) updateAgents() (found []ScheduledReboot) {
	running := proc.Names(string(root))
	fragments := root.glob("/usr/lib/zincati/config.d/*.toml", "/etc/zincati/config.d/*.toml", "/run/zincati/config.d/*.toml")
	slices.SortStableFunc(fragments, func(a, b string) int { return cmp.Compare(path.Base(a), path.Base(b)) })
	updates, _ := root.lastSetting(zincatiUpdates, fragments)
	strategy, _ := root.lastSetting(zincatiStrategy, fragments)
	if rebootsUnasked := updates != "false" && strategy != "fleet_lock"; rebootsUnasked && slices.Contains(running, "zincati") {
		found = append(found, ScheduledReboot{"Zincati", advice.Of("run: `systemctl mask --now zincati`")})
	}
	if slices.Contains(running, "locksmithd") { // it exits with REBOOT_STRATEGY=off
		found = append(found, ScheduledReboot{"locksmith", advice.Of("run: `systemctl mask --now locksmithd`")})
	}
	return found
}

func (root hostFiles) packageManagers() (found []ScheduledReboot) {
	parts := slices.DeleteFunc(root.glob("/etc/apt/apt.conf.d/*"), func(file string) bool {
		return aptIgnores.MatchString(strings.TrimSuffix(path.Base(file), ".conf"))
	})
	value, file := root.lastSetting(aptReboots, append(parts, "/etc/apt/apt.conf"))
	if slices.Contains([]string{"true", "yes", "on", "1"}, value) {
		remedy := advice.Of(`set Automatic-Reboot to "false" in %s`, format.Printable(file))
		found = append(found, ScheduledReboot{"unattended-upgrades", remedy})
	}

	value, file = root.lastSetting(dnfReboots, []string{"/etc/dnf/automatic.conf"})
	if strings.HasPrefix(value, "when-") && len(root.glob("/etc/systemd/system/*.wants/dnf*-automatic*.timer")) > 0 {
		found = append(found, ScheduledReboot{"dnf-automatic", advice.Of("set reboot = never in %s", file)})
	}
	return found
}

// jobs finds the lines of cron, its scripts and the administrator's timers. It does not follow the programs they call.
func (root hostFiles) jobs() (found []ScheduledReboot) {
	add := func(file string, jobs ...string) {
		if slices.ContainsFunc(jobs, rebootsUnprotected) {
			remedy := advice.Of("make %s reboot only after a plain elastic-etcd hold has succeeded", format.Printable(file))
			found = append(found, ScheduledReboot{file, remedy})
		}
	}

	for _, file := range root.glob("/etc/crontab", "/etc/cron.d/*", "/var/spool/cron/root", "/var/spool/cron/crontabs/root") {
		add(file, commandsIn(root.read(file))...)
	}

	scripts := root.glob("/etc/cron.*ly/*")
	for _, timer := range root.glob("/etc/systemd/system/*.wants/*.timer") {
		scripts = append(scripts, "/etc/systemd/system/"+strings.TrimSuffix(path.Base(timer), ".timer")+".service")
	}
	for _, file := range scripts {
		add(file, strings.Join(commandsIn(root.read(file)), ";"))
	}
	return found
}

// commandsIn returns the lines of a crontab, a script or a unit, without those that only describe it.
func commandsIn(text string) []string {
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
		line = strings.TrimSpace(line)
		return strings.HasPrefix(line, "#") || strings.HasPrefix(line, "Description=")
	})
}

func rebootsUnprotected(job string) bool {
	job = onlyPrints.ReplaceAllString(job, "")
	return dropsProtection.MatchString(job) || (reboots.MatchString(job) && !holds.MatchString(job))
}
