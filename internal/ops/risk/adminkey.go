package risk

import "github.com/sttts/elastic-etcd/internal/util/advice"

// adminKeyExposed reports that etcd's user on this host can get the key with which it could log in as root.
func adminKeyExposed(f Facts) []Risk {
	x := f.Outlook.AdminKey
	if x.Text == "" {
		return nil
	}
	return []Risk{aboutMember(f.Status.Own(), AdminKeyExposed, Soon, x.Text, x.Remedy.Capitalized(),
		advice.Of("If someone may have copied the key, also rotate the secret: `elastic-etcd secret rotate`"))}
}
