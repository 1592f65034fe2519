package secret

// Source is the content of a secret file, with the name by which messages call it.
type Source struct {
	Name string
	CAs  CAs
}
