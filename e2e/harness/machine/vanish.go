package machine

// Vanish is like PowerOff, but takes the link down first, because the kernel keeps a dead machine's network for a
// while, and refuses connections in its name.
func (m *Machine) Vanish() {
	m.site.t.Helper()
	m.site.must(nsenter(m.pid, "-n").command("ip", "link", "set", "eth0", "down").Run())
	m.PowerOff()
}
