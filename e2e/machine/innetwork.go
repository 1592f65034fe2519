package machine

// InNetwork returns the words that run a program of this machine, with its files, in the network of m.
func (m *Machine) InNetwork() []string { return nsenter(m.pid, "-n") }
