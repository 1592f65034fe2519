// Package statedir defines the names and permissions of the files in /var/lib/elastic-etcd, in which a host keeps its
// state between runs. docs/reference/configuration.md lists these files for operators, and a test checks that list.
//
//	UNIT.new                 BootstrapPermit: permission to bootstrap a cluster
//	UNIT.hook                hookstate.Hook: how the unit runs apply
//	UNIT.wal                 hookstate.WALLink: a link to the WAL directory, for the backstop
//	UNIT.etcd                EtcdRecord: package etcdbin writes it
//	UNIT.settings*           ClusterSettings: the copy of the cluster's settings
//	UNIT.snapshots           SnapshotPlace: whether the unit has a snapshot directory of its own
//	timers.json              hookstate.Owner: the unit for which the timers work
//	unfinished               JobFile: a command that was interrupted
//	metrics                  RecordMetricsDir: a link to the directory of the metrics
//	history/                 HistoryDir: package decisionlog writes its records there
//	history/starts/          LastStart, MountRecord, MoveFile, PeersFile, TimelineFile and AttemptsFile
//	history/hashes/          VerdictFile
//	history/frequent/        FrequentDir: package frequent writes its LocalState there
//	history/vitals/          SamplesDir: package healthlog writes the health samples for doctor there
//	history/keys/            KeysDir: the copy of elastic-etcd's own keys in etcd
//	history/uploads/         UploadQueue
//	history/live-keys.json   SpaceFile
//	history/snapshot-saved   SnapshotSavedFile
//	history/defrag-consent   RecordConsentRequest
//	tls/                     CertsDir: package membercerts writes the certificates, BeforeFile and DroppedFile there
//	tls/auth-due             AuthDue
//	tls/order/               LastRollout: the last rolling operation
//	tls/signing.json         SigningRecord: the rotations of a secret that only signs
//
// Flags can move the history and the certificates elsewhere, so most functions take the directory as an argument.
//
// A parameter named setting is the value of --history-dir, and root is the directory that stands for /, or "". A type
// that is "a stored format" is also read by other releases, so its JSON keys must not change.
package statedir
