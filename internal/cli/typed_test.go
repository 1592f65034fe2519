package cli

import (
	"strings"
	"testing"
)

func TestCheckConfigOfTypedFiles(t *testing.T) {
	const base = "ELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:1\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.2:2380\nETCD_NAME=n1\n"
	const login = "ELASTIC_ETCD_USER=root\nELASTIC_ETCD_PASSWORD_FILE=$DIR/password\n"
	for _, c := range []struct {
		lines, password string
		code            int
		says            string
	}{
		{"ETCD_DATA_DIR=/srv/etcd # SSD\n", "", 78, ".conf:4\nerror: ETCD_DATA_DIR has a comment"},
		{"ELASTIC_ETCD_USER=root\nELASTIC_ETCD_PASSWORD=hidden #1\n", "", 0, ".conf:5\nwarning: ELASTIC_ETCD_PASSWORD has a comment"},
		{login, "hidden \n", 0, "/password\nwarning: the password ends with a blank"},
	} {
		root := configuredHost(t, map[string]string{"proc/cmdline": "", confFile: base + c.lines, "password": c.password})
		code, stdout, _ := onHost(t, root, nil, "check-config")
		if code != c.code || strings.Count(stdout, c.says) != 1 || strings.Contains(stdout, "hidden") {
			t.Errorf("%q, %q: exit code %d, %s; want %d and %s", c.lines, c.password, code, stdout, c.code, c.says)
		}
	}
}
