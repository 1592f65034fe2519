package joiner

import "slices"

// supportedVersions is the one list of etcd's minor versions. After you add one, the tests named TestEveryVersion...
// fail for each table that lacks it. The comment of e2e/etcds has the other steps.
var supportedVersions = []Version{{2, 3}, {3, 4}, {3, 5}, {3, 6}, {3, 7}}

// SupportedVersions returns the versions of etcd against which elastic-etcd is tested, the oldest first.
func SupportedVersions() []Version { return slices.Clone(supportedVersions) }

// NewestVersion returns the last of the SupportedVersions.
func NewestVersion() Version { return supportedVersions[len(supportedVersions)-1] }

// IsNewerThanSupported reports whether v is later than NewestVersion. Such an etcd gets the rules of that version. It
// may accept data and settings that are fatal there, so those only cause a warning.
func (v Version) IsNewerThanSupported() bool { return !NewestVersion().atLeast(v) }
