package cli

import (
	"io/fs"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
)

// sampleHost is a host of TestResolution. In all texts, $DIR is its root directory.
type sampleHost struct {
	name     string
	conf     string // the main file, if it has one
	kernel   string
	files    map[string]string
	modes    map[string]fs.FileMode
	flags    string // of the command
	env      string // of the command, separated by spaces
	unitEnv  string // the Environment= of etcd's unit
	cluster  clusterconf.Values
	proposed clusterconf.Values // by config set; the default is a quota and a time limit
	asNobody bool
}

const (
	extraConfFile = "etc/elastic-etcd/elastic-etcd.conf.d/50-extra.conf"
	unitEnvFile   = "etc/default/etcd"
	settingsCopy  = "var/lib/elastic-etcd/etcd.service.settings"
)

func sampleHosts() []sampleHost {
	type (
		files  = map[string]string
		modes  = map[string]fs.FileMode
		values = clusterconf.Values
	)
	const (
		member = "ETCD_NAME=n1\nETCD_DATA_DIR=$DIR/data\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:2380\n"
		plain  = member + "ELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:1\n"
		listed = "ETCD_DATA_DIR=$DIR/data\nELASTIC_ETCD_HOSTS=a=127.0.0.1,b=127.0.0.2,c=127.0.0.3\nELASTIC_ETCD_ADDRESS=127.0.0.1\n"
		byHand = "--name=hand --data-dir=$DIR/hand --endpoints=http://127.0.0.1:2"
		yaml   = "name: y1\ndata-dir: $DIR/yaml\ninitial-advertise-peer-urls: http://127.0.0.1:2380\nquota-backend-bytes: 5000000000\n"
		inYAML = "ELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:1\nETCD_CONFIG_FILE=$DIR/etcd.yml\n"
		timed  = plain + "ELASTIC_ETCD_TIMEOUT=11m\n"
	)
	shared := values{clusterconf.Timeout: "20m", clusterconf.DeadAfter: "2m", clusterconf.Quota: "4000000000"}

	return []sampleHost{
		{name: "plain", conf: plain},
		{name: "no configuration"},
		{name: "only flags", flags: byHand},
		{name: "only variables", env: "ELASTIC_ETCD_NAME=env ELASTIC_ETCD_DATA_DIR=$DIR/env ELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:2"},
		{name: "only the kernel", kernel: "elastic_etcd.name=k elastic_etcd.data-dir=$DIR/k elastic_etcd.endpoints=http://127.0.0.1:3"},
		{name: "switched off by the kernel", conf: timed, kernel: "elastic_etcd=no", flags: byHand, cluster: shared},
		{name: "switched off by a variable", conf: timed, env: "ELASTIC_ETCD_CONFIG=no", flags: byHand, cluster: shared},
		{name: "another unit", conf: timed + "ELASTIC_ETCD_UNIT=other.service\n", cluster: shared},

		{name: "the last line wins", conf: timed + "ELASTIC_ETCD_TIMEOUT=12m\n"},
		{name: "conf.d over the main file", conf: timed, files: files{extraConfFile: "ELASTIC_ETCD_TIMEOUT=13m\n"}},
		{name: "a vendor's file", conf: plain, files: files{"usr/lib/elastic-etcd/elastic-etcd.conf.d/10-v.conf": "ELASTIC_ETCD_LEARNER=never\n"}},
		{name: "kernel over file", conf: timed, kernel: "elastic_etcd.timeout=14m"},
		{name: "variable over kernel", conf: timed, kernel: "elastic_etcd.timeout=14m", env: "ELASTIC_ETCD_TIMEOUT=15m"},
		{name: "flag over variable", conf: timed, env: "ELASTIC_ETCD_TIMEOUT=15m", flags: "--timeout=16m"},
		{name: "a flag with the default value", conf: timed, flags: "--timeout=5m", cluster: shared},
		{name: "our name and etcd's", conf: plain + "ELASTIC_ETCD_NAME=ours\nELASTIC_ETCD_WAL_DIR=$DIR/wal\n"},
		{name: "an empty duration in a variable", conf: timed, env: "ELASTIC_ETCD_TIMEOUT="},
		{name: "an empty duration in the file", conf: plain + "ELASTIC_ETCD_TIMEOUT=\n", cluster: shared},
		{name: "an empty switch", conf: plain + "ELASTIC_ETCD_TRUST_UNSIGNED_RECORDS=true\n", env: "ELASTIC_ETCD_TRUST_UNSIGNED_RECORDS="},
		{name: "an empty switch as a flag", conf: plain + "ELASTIC_ETCD_TRUST_UNSIGNED_RECORDS=true\n",
			flags: "--trust-unsigned-records= --new="},
		{name: "an empty switch on the kernel command line", conf: plain + "ELASTIC_ETCD_TRUST_UNSIGNED_RECORDS=true\n",
			kernel: "elastic_etcd.trust-unsigned-records="},
		{name: "an empty switch in a later file", conf: plain + "ELASTIC_ETCD_TRUST_UNSIGNED_RECORDS=true\n",
			files: files{extraConfFile: "ELASTIC_ETCD_TRUST_UNSIGNED_RECORDS=' '\n"}},
		{name: "an empty text", conf: plain + "ELASTIC_ETCD_JOIN_STRATEGY=\n"},
		{name: "an empty number", conf: listed + "ELASTIC_ETCD_CLUSTER_SIZE=\n"},
		{name: "a hexadecimal number", conf: listed + "ELASTIC_ETCD_CLUSTER_SIZE=0x5\nELASTIC_ETCD_CLIENT_PORT=12379\n"},
		{name: "a repeated flag", conf: plain + "ELASTIC_ETCD_UNRELATED=aa,bb\n", flags: "--unrelated=cc --unrelated=dd"},
		{name: "many options", conf: plain + "ELASTIC_ETCD_JOIN_STRATEGY=add\nELASTIC_ETCD_STALE_DATA=refuse\nELASTIC_ETCD_DATA_CHECK=warn\n" +
			"ELASTIC_ETCD_AUTH=no\nELASTIC_ETCD_PRIORITY=yes\nELASTIC_ETCD_PEER_PROXY=no\nELASTIC_ETCD_ETCD_VERSION=3.6.16\n" +
			"ELASTIC_ETCD_HISTORY_DIR=$DIR/h\nELASTIC_ETCD_WRAPPER_PASSES_ENV=1\nELASTIC_ETCD_PEER_AUTO_TLS=true\n"},
		{name: "a login", conf: plain + "ELASTIC_ETCD_USER=root\nELASTIC_ETCD_PASSWORD_FILE=$DIR/pw\n", files: files{"pw": "sample\n"}},
		{name: "an option of one command", conf: plain + "ELASTIC_ETCD_DEFRAG=no\n"},

		{name: "a list of hosts", conf: listed},
		{name: "a new cluster", conf: listed, flags: "--new"},
		{name: "new as a variable", conf: listed + "ELASTIC_ETCD_NEW=true\n"},
		{name: "a group", conf: listed + "ELASTIC_ETCD_GROUP=true\nELASTIC_ETCD_PRE_VOTE=yes\n"},
		{name: "a secret", conf: listed + "ELASTIC_ETCD_SECRET_FILE=$DIR/secret\n", cluster: values{clusterconf.CertNames: "lb.example.com"}},
		{name: "a missing secret", conf: listed + "ELASTIC_ETCD_SECRET_FILE=$DIR/missing\n"},
		{name: "a token", conf: member + "ELASTIC_ETCD_DISCOVERY=http://127.0.0.1:1/token\n"},
		{name: "a v3 token", conf: member + "ELASTIC_ETCD_DISCOVERY_TOKEN=t\nELASTIC_ETCD_DISCOVERY_ENDPOINTS=127.0.0.1:1\n" +
			"ELASTIC_ETCD_DISCOVERY_INSECURE_TRANSPORT=\nELASTIC_ETCD_DISCOVERY_DIAL_TIMEOUT=9s\n"},
		{name: "a source for another cluster", conf: timed, flags: byHand},
		{name: "a source for this unit", conf: listed + "ELASTIC_ETCD_CLIENT_PORT=7\nELASTIC_ETCD_NAME=a\n",
			flags: "--unit=etcd.service --endpoints=http://127.0.0.1:2"},

		{name: "a variable of the unit", conf: plain, unitEnv: "ELASTIC_ETCD_TIMEOUT=17m"},
		{name: "the unit and the file", conf: timed, unitEnv: "ELASTIC_ETCD_TIMEOUT=17m"},
		{name: "the unit and the cluster", conf: plain, unitEnv: "ELASTIC_ETCD_TIMEOUT=17m ETCD_QUOTA_BACKEND_BYTES=6000000000", cluster: shared},
		{name: "a source in the unit", conf: listed, unitEnv: "ELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:4"},
		{name: "a mistyped value in the unit", conf: plain, unitEnv: "ELASTIC_ETCD_CLUSTER_SIZE=three"},
		{name: "a file of the unit", conf: plain, files: files{unitEnvFile: "ELASTIC_ETCD_LEARNER=always\n"}},
		{name: "an untrusted variable", conf: plain, files: files{unitEnvFile: "ELASTIC_ETCD_LEARNER=always\n"}, modes: modes{unitEnvFile: 0o666}},
		{name: "an untrusted variable of etcd", conf: plain, files: files{unitEnvFile: "ETCD_LOG_LEVEL=warn\n"}, modes: modes{unitEnvFile: 0o666}, cluster: shared},

		{name: "the cluster's settings", conf: plain, cluster: shared},
		{name: "file over cluster", conf: timed + "ETCD_QUOTA_BACKEND_BYTES=7000000000\n", cluster: shared},
		{name: "kernel over cluster", conf: plain, kernel: "elastic_etcd.dead-after=4m", cluster: shared},
		{name: "all settings are unset", conf: plain, cluster: shared, proposed: values{}},
		{name: "a proposal that contradicts the host", conf: timed, proposed: values{clusterconf.DeadAfter: "30m"}},
		{name: "the defaults of setup", conf: listed + "ELASTIC_ETCD_SNAPSHOT_EVERY=auto\nELASTIC_ETCD_AUTO_COMPACTION=1h\n",
			cluster: values{clusterconf.SnapshotEvery: "20s", clusterconf.CompactionRetention: "3h"}},
		{name: "the cluster's backups", conf: plain + "AWS_REGION=eu-west-1\n",
			cluster: values{clusterconf.Bucket: "s3://backups/etcd", "ELASTIC_ETCD_DEFRAG": "no"}},
		{name: "invalid settings in the copy", conf: plain, cluster: values{clusterconf.Timeout: "soon", "ELASTIC_ETCD_NAME": "forged"}},
		{name: "a damaged copy", conf: plain, files: files{settingsCopy: "{"}},

		{name: "YAML", conf: inYAML, files: files{"etcd.yml": yaml}, cluster: shared},
		{name: "YAML by a flag", flags: "--config-file=$DIR/etcd.yml --endpoints=http://127.0.0.1:2", files: files{"etcd.yml": yaml}},
		{name: "YAML by our variable", conf: plain + "ELASTIC_ETCD_CONFIG_FILE=$DIR/etcd.yml\n", files: files{"etcd.yml": yaml}},
		{name: "missing YAML", conf: inYAML},
		{name: "mistyped YAML", conf: inYAML, files: files{"etcd.yml": "name: [\n"}},

		{name: "a mistyped name", conf: plain + "ELASTIC_ETCD_TIMEOT=1h\n"},
		{name: "a mistyped duration", conf: plain + "ELASTIC_ETCD_DEAD_AFTER=5min\n"},
		{name: "a mistyped duration under a flag", conf: plain + "ELASTIC_ETCD_DEAD_AFTER=5min\n", flags: "--dead-after=10s"},
		{name: "a mistyped number and switch", conf: plain + "ELASTIC_ETCD_CLUSTER_SIZE=many\nELASTIC_ETCD_GROUP=yes\n"},
		{name: "a mistyped switch of the output", conf: plain + "ELASTIC_ETCD_EXPORT=on\n"},
		{name: "a mistyped switch of one command", conf: plain + "ELASTIC_ETCD_STANDBY=on\n"},
		{name: "a mistyped choice", conf: plain, files: files{extraConfFile: "\nELASTIC_ETCD_LEARNER=sometimes\n"}},
		{name: "a mistyped flag over a line", conf: plain + "ELASTIC_ETCD_LEARNER=never\n", flags: "--learner=sometimes"},
		{name: "a mistyped kernel parameter", conf: plain, kernel: "elastic_etcd.timeout=long"},
		{name: "a line without a value", conf: plain + "foo\n", cluster: shared},
		{name: "an open quote", conf: plain + "ETCD_LOG_LEVEL=\"warn\nETCD_MAX_WALS=9\n"},
		{name: "a comment after a value", conf: plain + "ETCD_WAL_DIR=$DIR/wal # fast\n"},
		{name: "a file that all can write", conf: plain, files: files{extraConfFile: "ETCD_MAX_WALS=9\n"}, modes: modes{extraConfFile: 0o666}},
		{name: "a directory for a file", conf: plain, files: files{extraConfFile + "/x": ""}, cluster: shared},
		{name: "a binary file", conf: plain, files: files{extraConfFile: "\x00\xff\n"}},
		{name: "an unreadable file", conf: plain, files: files{extraConfFile: "ELASTIC_ETCD_TIMEOUT=13m\n"}, modes: modes{extraConfFile: 0o600}, asNobody: true},
		{name: "an unreadable copy", conf: plain, cluster: shared, modes: modes{settingsCopy: 0o600}, asNobody: true},
	}
}
