package rotation

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// HostSetup describes this host, as far as the commands in the advice depend on it. All values are quoted for a shell.
type HostSetup struct {
	Unit    string   // "" if a script starts etcd
	Flags   string   // the flags that locate the secret file, each preceded by a space; "" on a configured host
	CAFiles []string // the CA files that etcd's own settings name
	InGroup bool     // the members are in an auto-scaling group, whose hosts are replaced instead of changed
	Secrets []string // the IDs of the secrets in this host's file
}

// Title names the procedure.
func (p Progress) Title() string {
	switch {
	case p.Next == Replace:
		return "members with the dropped secret " + p.Old
	case p.Procedure == FromHTTP:
		return "migration from http to the secret " + p.New
	case p.Procedure == FromOwnCA:
		return "migration from the cluster's own CA to the secret " + p.New
	}
	return fmt.Sprintf("rotation from the secret %s to %s", p.Old, p.New)
}

// Advise returns the instructions for the next step. Its commands are to be run on each host.
func (p Progress) Advise(at HostSetup) (a advice.Lines) {
	switch {
	case p.Next == Replace:
		return p.replaceAdvice(at)
	case p.Procedure == FromHTTP:
		a = p.fromHTTPAdvice(at)
	case p.Procedure == FromOwnCA:
		a = p.fromOwnCAAdvice(at)
	case p.Next == Restore:
		a = advice.LinesOf(fmt.Sprintf("next: put the secret %s back into this host's secret file, "+
			"because members sign with it: %s", p.Old, joinNames(p.Remaining)))
	case at.InGroup:
		a = p.groupAdvice(at)
	case at.Unit != "":
		a = append(advice.LinesOf("to continue, add the new secret to the secret file of every host, "+
			"and then run on one member: elastic-etcd secret rotate", "", "or by hand:"), p.rotationAdvice(at)...)
	default:
		a = p.rotationAdvice(at)
	}

	if unreachable := p.Members.where(func(m Member) bool { return !m.Answers }); len(unreachable) > 0 {
		first := "first start or evict these members"
		if at.InGroup && p.Procedure == Rotation {
			first = "first let the group replace the hosts of these members"
		}
		first += ", because no step can complete without them: " + joinNames(unreachable)
		a = slices.Insert(a, 0, advice.Text(first))
	}

	return a
}

// rollingAdvice returns the advice for a step that ends with a restart of each remaining member.
func (p Progress) rollingAdvice(setup HostSetup, text []string, commands ...string) advice.Lines {
	each := "on " + joinNames(p.Remaining) + ", one host after the other"
	if setup.Unit != "" {
		restart := "elastic-etcd restart"
		if len(p.Members) < 3 {
			restart += " --yes"
		}
		return advice.LinesOf(append(text, "then run "+each+":")...).Then(commands...).Then(restart)
	}
	if len(commands) > 0 {
		each += ", each after this command:"
	}
	return advice.LinesOf(append(text, "then restart etcd through elastic-etcd "+each)...).Then(commands...)
}

func (p Progress) rotationAdvice(at HostSetup) advice.Lines {
	switch p.Next {
	case Trust:
		return p.rollingAdvice(at, []string{fmt.Sprintf("next, step 1 of 3, trust both secrets: "+
			"on every host, install the secret file that contains both %s and %s", p.Old, p.New)})
	case Sign:
		prefer := "elastic-etcd secret prefer " + p.New + at.Flags
		left := " (still to do: " + joinNames(p.Remaining) + "):"
		if at.Flags != "" {
			how := "then run this on every host, and after it elastic-etcd maintain with the flags of that host"
			return advice.LinesOf(p.signText(at), how+left).Then(prefer)
		}
		how := "then run on every host, without a restart"
		return advice.LinesOf(p.signText(at), how+left).Then(prefer, "elastic-etcd maintain")
	}

	// The first secret of a file cannot be dropped, and some host may have the old one first.
	return p.rollingAdvice(at, []string{p.dropText()}, "elastic-etcd secret prefer "+p.New+at.Flags, "elastic-etcd secret drop "+p.Old+at.Flags)
}

func (p Progress) signText(at HostSetup) string {
	return fmt.Sprintf("next, step 2 of 3, sign with %s: first give every application both CAs, "+
		"which this prints: elastic-etcd secret ca%s", p.New, at.Flags)
}

func (p Progress) dropText() string {
	return fmt.Sprintf("next, step 3 of 3, drop %s: first give every application a new certificate "+
		"(elastic-etcd client renew NAME --out DIR), because its current certificate will stop working", p.Old)
}

// groupAdvice returns the advice for a step of a rotation in an auto-scaling group. It has no commands, because nobody
// logs in to the hosts.
func (p Progress) groupAdvice(at HostSetup) advice.Lines {
	var text []string
	switch p.Next {
	case Trust:
		text = []string{
			"next, step 1 of 3, trust both secrets: the applications need nothing yet",
			fmt.Sprintf("in the group's user data, set the secret file to two lines: first %s, then %s", p.Old, p.New),
		}
	case Sign:
		text = []string{
			p.signText(at),
			fmt.Sprintf("in the group's user data, set the secret file to two lines: first %s, then %s", p.New, p.Old),
		}
	default:
		text = []string{p.dropText(), "in the group's user data, set the secret file to one line: " + p.New}
	}

	text = append(text, "then let the group replace these hosts: "+joinNames(p.Remaining))
	switch {
	case len(at.Secrets) == 2:
		text = append(text, fmt.Sprintf("in your secret file, %s is the first secret, and %s is the second", at.Secrets[0], at.Secrets[1]))
	case p.Next != Drop:
		text = append(text, "your secret file has only "+at.Secrets[0]+": add the other secret, because the applications' files are made from it")
	case !p.Members.anySwitched(p.New, p.Old):
		// A rotation that has completed its first step looks the same as one that was cancelled.
		text = slices.Insert(text, 0, fmt.Sprintf("if %s is the new secret, "+
			"add it to your secret file, and run this command again; to cancel that rotation instead:", p.Old))
	}

	return advice.LinesOf(text...)
}

func (p Progress) fromHTTPAdvice(at HostSetup) advice.Lines {
	if p.Next == Trust {
		return p.rollingAdvice(at, []string{
			"next, step 1 of 2, trust the secret: " + installSecret,
			"if etcd's settings have listen-client-urls, add each of those URLs a second time with https://, on the same port",
		})
	}

	if slices.ContainsFunc(p.Remaining, func(m Member) bool { return m.PlainPeers }) {
		return p.rollingAdvice(at, []string{
			"next, step 2 of 2, use https: remove " + strings.Join(PeerURLs, " and ") + " from the settings of etcd and elastic-etcd",
			"applications can still use http, unless you also " + closeHTTP,
			"each restart takes --dead-after longer, because the member's peer URL changes",
		})
	}

	return p.rollingAdvice(at, []string{"next, close http: first switch every application to https, with a certificate from elastic-etcd client add", closeHTTP})
}

const (
	installSecret = "on every host, install the secret file and set ELASTIC_ETCD_SECRET_FILE (--secret-file) to its path"
	closeHTTP     = "remove advertise-client-urls and listen-client-urls from etcd's settings, and set ELASTIC_ETCD_CLOSE_HTTP=true (--close-http)"
)

func (p Progress) fromOwnCAAdvice(at HostSetup) advice.Lines {
	switch p.Next {
	case Trust:
		text := []string{"next, step 1 of 3, trust both CAs: " + installSecret}
		if len(p.Remaining.trusting(p.New)) > 0 {
			text = append(text, "a member with the secret's CA still rejects certificates from that CA: add the CA "+
				"to both of the member's CA files, and remove peer-cert-allowed-cn and peer-cert-allowed-hostname from etcd's settings")
		}
		var commands []string
		for _, file := range at.CAFiles {
			commands = append(commands, "elastic-etcd secret ca"+at.Flags+" >>"+file)
		}
		if len(commands) == 0 {
			text = append(text, "append what this prints to etcd's trusted-ca-file and peer-trusted-ca-file: elastic-etcd secret ca"+at.Flags)
		}
		return p.rollingAdvice(at, text, commands...)
	case Sign:
		return p.rollingAdvice(at, []string{
			"next, step 2 of 3, sign with the secret: first add its CA to the CA file of every application; this prints it: elastic-etcd secret ca" + at.Flags,
			"remove cert-file, key-file, peer-cert-file and peer-key-file from etcd's settings, " +
				"and --cert, --key and --peer-cert-file, --peer-key-file from those of elastic-etcd",
		})
	}

	return p.rollingAdvice(at, []string{
		"next, step 3 of 3, drop the cluster's own CA: first give every application a new certificate (elastic-etcd client add), " +
			"because its current certificate will stop working",
		"remove trusted-ca-file and peer-trusted-ca-file from etcd's settings, and --cacert and --peer-trusted-ca-file from those of elastic-etcd",
	})
}
