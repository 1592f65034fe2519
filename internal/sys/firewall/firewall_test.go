package firewall

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
)

// recorded returns an output of firewalld 1.3.3 or ufw 0.36.2.
func recorded(t *testing.T, name string) string {
	text, err := os.ReadFile("testdata/" + name + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// answering returns a Runner that knows only these command lines.
func answering(outputs map[string]string) Runner {
	return func(_ context.Context, command ...string) (string, error) {
		if out, known := outputs[strings.Join(command, " ")]; known {
			return out, nil
		}
		return "", errors.New("it failed")
	}
}

func firewalldWith(t *testing.T, runtime, permanent string) Runner {
	outputs := map[string]string{
		"firewall-cmd --get-default-zone":           "public\n",
		"firewall-cmd --list-all-zones":             recorded(t, "firewalld-"+runtime),
		"firewall-cmd --permanent --list-all-zones": recorded(t, "firewalld-"+permanent),
	}
	var key string
	for line := range strings.Lines(recorded(t, "firewalld-services")) {
		if !strings.HasPrefix(line, " ") {
			key = "firewall-cmd --info-service=" + strings.TrimSpace(line)
		}
		outputs[key] += line
	}

	return answering(outputs)
}

func traffic(device string, peers ...string) Traffic {
	t := Traffic{Ports: []int{2379, 2380}, Interface: device, Address: netip.MustParseAddr("10.77.0.4")}
	for _, peer := range peers {
		t.Peers = append(t.Peers, netip.MustParseAddr(peer))
	}
	return t
}

func (t Traffic) at(ports ...int) Traffic {
	t.Ports = ports
	return t
}

// summary has the closed ports, the temporary ones, the denials, and the first command of each pair.
func summary(all []Finding) (text string) {
	for _, f := range all {
		text += fmt.Sprint(f.Closed, f.Temporary, f.Denials)
		for _, command := range f.Commands {
			if !slices.Contains(command, "--permanent") {
				text += " " + strings.Join(command[1:], " ")
			}
		}
	}
	return text
}

func TestFirewalld(t *testing.T) {
	const both = " --add-port=2379/tcp --add-port=2380/tcp"
	for name, c := range map[string]struct {
		runtime, permanent string
		traffic            Traffic
		want               string
	}{
		"as installed":          {"default", "default", traffic("eth0", "10.0.0.2"), "[2379 2380] [] [] --zone=public" + both},
		"other ports":           {"changed", "changed", traffic("eth0", "10.1.0.2").at(12379), "[12379] [] [] --zone=internal --add-port=12379/tcp"},
		"no port":               {"default", "default", traffic("eth0").at(), ""},
		"services for a source": {"changed", "changed", traffic("eth0", "10.1.0.2"), ""},
		"one peer outside":      {"changed", "changed", traffic("eth0", "10.1.0.2", "10.1.1.2"), "[2379 2380] [] [] --zone=public" + both},
		"unknown peers":         {"changed", "changed", traffic("eth0"), ""},
		"trusted sources":       {"changed", "changed", traffic("eth0", "10.2.0.2", "fd00:2::2"), ""},
		"a trusted interface":   {"changed", "changed", traffic("wg0", "10.0.0.2"), ""},
		"a range, and UDP":      {"changed", "changed", traffic("eth1", "10.0.0.2"), "[2380] [] [] --zone=work --add-port=2380/tcp"},
		"a rich rule":           {"changed", "changed", traffic("eth2", "10.0.0.2", "fd00:8::2"), ""},
		"outside a rich rule":   {"changed", "changed", traffic("eth2", "fd00:9::2"), "[2379 2380] [] [] --zone=dmz" + both},
		"a rich rule rejects":   {"changed", "changed", traffic("eth2", "10.0.0.9"), `[2380] [] [rule family="ipv4" source address="10.0.0.9" service name="etcd-server" reject]`},
		"runtime only":          {"changed", "default", traffic("eth0", "10.1.0.2"), "[] [2379 2380] [] --zone=public" + both},
		"permanent only":        {"default", "changed", traffic("eth0", "10.1.0.2"), "[2379 2380] [] [] --zone=public" + both},
		"by NetworkManager":     {"changed", "default", traffic("wg0", "10.0.0.2"), ""},
	} {
		if got := summary(firewalldWith(t, c.runtime, c.permanent).Inspect(t.Context(), c.traffic)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestZonePriorities(t *testing.T) {
	const listing = "drop\n  ingress-priority: %d\n  sources: 10.0.0.0/8\n" +
		"public\n  ingress-priority: %d\n  interfaces: eth0\n" +
		"work\n  ingress-priority: %d\n  sources: 10.0.0.0/24\n"
	for _, c := range []struct {
		drop, public, work int
		device, want       string
	}{
		{0, 0, 0, "eth0", "drop"},
		{0, 0, -1, "eth0", "work"},
		{0, -10, -1, "eth0", "public"},
		{1, 0, 1, "eth0", "public"},
		{1, 0, 1, "eth1", "drop"}, // the default zone comes last, whatever its priority
	} {
		all := zones(parseSections(fmt.Sprintf(listing, c.drop, c.public, c.work)))
		got := all.judge(connection{netip.MustParseAddr("10.0.0.2"), 2380, &services{}}, all.ofInterface(c.device), "public")
		if got.zone != c.want {
			t.Errorf("%+v: got the zone %s", c, got.zone)
		}
	}
}

func TestUFW(t *testing.T) {
	run := answering(map[string]string{"ufw status verbose": recorded(t, "ufw")})
	for name, c := range map[string]struct {
		traffic Traffic
		want    string
	}{
		"a range for a network":  {traffic("eth0", "10.0.0.2"), ""},
		"unknown peers":          {traffic("eth0"), ""},
		"another network":        {traffic("eth0", "192.0.2.1"), "[2379 2380] [] [] allow 2379,2380/tcp"},
		"IPv6":                   {traffic("eth0", "fd00::2").at(22, 2380), "[2380] [] [] allow 2380/tcp"},
		"an interface":           {traffic("lan", "192.0.2.1", "fd00::2"), ""},
		"a host":                 {traffic("eth0", "10.1.1.1").at(7000), ""},
		"a list, and an address": {traffic("eth0", "192.0.2.1").at(443, 81), ""},
		"only outgoing":          {traffic("eth0", "192.0.2.1").at(53), "[53] [] [] allow 53/tcp"},
		"denied first":           {traffic("lan", "10.0.0.2").at(99), "[99] [] [99 DENY IN Anywhere]"},
	} {
		if got := summary(run.Inspect(t.Context(), c.traffic)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWarnings(t *testing.T) {
	for name, c := range map[string]struct {
		run  Runner
		want string
	}{
		"neither is active": {answering(map[string]string{"ufw status verbose": "Status: inactive\n"}), "[]"},
		"closed": {firewalldWith(t, "default", "default"), "[firewalld has closed TCP port 2380, so other hosts cannot connect to this host's etcd. " +
			"To open the firewall, run: firewall-cmd --zone=public --add-port=2380/tcp && firewall-cmd --permanent --zone=public --add-port=2380/tcp]"},
		"unreadable": {answering(map[string]string{"firewall-cmd --get-default-zone": "public\n"}), "[firewalld is active, and may prevent other hosts from connecting to etcd (it failed). " +
			"To open the firewall, run: firewall-cmd --add-port=2380/tcp && firewall-cmd --permanent --add-port=2380/tcp]"},
	} {
		if got := fmt.Sprint(c.run.Inspect(t.Context(), traffic("eth0").at(2380))); got != c.want {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestPortsOf(t *testing.T) {
	got := PortsOf([]string{"https://[::]:12380", "http://0.0.0.0:2379", "http://db1:2379", "http://127.0.0.1:4001", "http://localhost:4002", "unix://etcd:4003", ""})
	if !slices.Equal(got, []int{2379, 12380}) {
		t.Errorf("got %v", got)
	}
}
