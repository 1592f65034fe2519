package etcds

import (
	"hash/fnv"
	"os"
	"slices"
	"strconv"
	"strings"
)

// AllEnv set to 1 makes each test run on all versions ("make versions").
const AllEnv = "ELASTIC_ETCD_ALL_VERSIONS"

// VersionsEnv names the variable that lists the versions on which tests run, such as 3.5 or 2.3,3.7. The list replaces
// the versions that each test chooses, so that a test never passes merely because it skipped the version.
const VersionsEnv = "ELASTIC_ETCD_VERSIONS"

// named returns the versions in VersionsEnv, in which the word linked stands for Linked.
func named() []string {
	return strings.Fields(strings.NewReplacer(",", " ", "linked", Linked).Replace(os.Getenv(VersionsEnv)))
}

// Usual returns the minor version for a test that needs just any current etcd.
func Usual() string {
	if isLinked(Linked) {
		return Minor(Linked)
	}
	return "3.6"
}

// All reports whether tests must run on all versions.
func All() bool { return os.Getenv(AllEnv) == "1" }

// Since returns the minor versions in Versions from first on, oldest first. A test that needs a feature of etcd uses it
// so that it also runs on the minor versions that are added later.
func Since(first string) (minors []string) {
	for _, v := range slices.SortedFunc(slices.Values(Versions()), byAge) {
		if byAge(Minor(v), first) >= 0 {
			minors = append(minors, Minor(v))
		}
	}
	return minors
}

// Newest returns the newest minor version in Versions.
func Newest() string { return Minor(slices.MaxFunc(Versions(), byAge)) }

// Some returns one of the given versions, which default to Versions. The name of the test selects it, so that the tests
// together cover all versions. A test that depends on the version must name its versions itself. If AllEnv is set, Some
// returns all versions, and if VersionsEnv is set, it returns the versions listed there.
func Some(test string, versions ...string) []string {
	if len(versions) == 0 {
		versions = Versions()
	}
	if len(named()) > 0 {
		return spelledAs(versions, named())
	}
	return Spread(test, slices.SortedFunc(slices.Values(versions), byAge))
}

// Spread returns one of several environments, selected by the name of the test. If AllEnv is set, it returns all of
// them.
func Spread(test string, among []string) []string {
	if All() {
		return among
	}
	h := fnv.New32a()
	_, _ = h.Write([]byte(test)) // never fails
	i := int(h.Sum32() % uint32(len(among)))
	return among[i : i+1]
}

// spelledAs returns the named versions as the test writes them: 3.5 or 3.5.37.
func spelledAs(versions, named []string) []string {
	for i, name := range named {
		want, _ := Full(name) // the harness reports an unknown version
		same := func(v string) bool { full, _ := Full(v); return full == want }
		if at := slices.IndexFunc(versions, same); at >= 0 {
			named[i] = versions[at]
		}
	}
	return named
}

// byAge sorts by version: 2.3, then 3.4.34, then 3.5.
func byAge(a, b string) int { return slices.Compare(numbers(a), numbers(b)) }

func numbers(version string) []int {
	var list []int
	for part := range strings.SplitSeq(version, ".") {
		n, _ := strconv.Atoi(part) // pinned versions have only numbers
		list = append(list, n)
	}
	return list
}
