package adopt

import (
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// adoptedByRole brings a member of a running cluster under elastic-etcd, with endpoints instead of
// the inventory.
func adoptedByRole(f *systemd.Fleet, m *machine.Machine, urls string) {
	f.Helper()
	f.WantCommand(m, "ansible-playbook -c local -i "+m.Name+", -e ansible_python_interpreter=/usr/bin/python3 -e elastic_etcd_address="+m.Addr+
		` -e '{"elastic_etcd_packages": [], "elastic_etcd_scheme": "http", "elastic_etcd_settings": {"ELASTIC_ETCD_ENDPOINTS": "`+urls+`", "ELASTIC_ETCD_CLUSTER_SIZE": 3}}' /root/etcd.yml`,
		"0", "RUNNING HANDLER [elastic_etcd : Restart etcd]")
}
