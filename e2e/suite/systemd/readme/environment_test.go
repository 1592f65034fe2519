package readme

import "github.com/sttts/elastic-etcd/e2e/harness/machine"

// defaultProxy gives all services of a running machine a proxy, as many companies do.
func defaultProxy(m *machine.Machine, url string) {
	m.Shell(`mkdir -p /etc/systemd/system.conf.d
		printf '[Manager]\nDefaultEnvironment=http_proxy=%s HTTPS_PROXY=%s NO_PROXY=localhost\n' ` + url + " " + url + ` >/etc/systemd/system.conf.d/proxy.conf
		systemctl daemon-reload; systemctl show-environment | grep HTTPS_PROXY`)
}
