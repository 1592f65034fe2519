package systemd

// StopTimer returns a script that stops the timer of a unit such as elastic-etcd-maintain, and waits until a run that
// has already begun is over. Stopping the service instead would leave it failed, which doctor reports as a risk.
func StopTimer(unit string) string {
	return "systemctl stop " + unit + ".timer && " +
		`while [ -n "$(systemctl show --value -p Job ` + unit + `.service)" ]; do sleep 0.1; done`
}
