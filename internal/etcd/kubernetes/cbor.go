package kubernetes

// cborMagic is the tag "self-described CBOR", with which kube-apiserver begins a custom resource in that encoding.
const cborMagic = "\xd9\xd9\xf7"

// The major types of RFC 8949, and the encoding of true.
const (
	cborBytes, cborText, cborArray, cborMap, cborTag = 2, 3, 4, 5, 6

	cborTrue = "\xf5"
)

func readCBOR(stored item) Object {
	meta := stored.field("metadata")
	o := Object{
		apiVersion: stored.field("apiVersion").text(),
		Kind:       stored.field("kind").text(),
		Name:       meta.field("name").text(),
		Namespace:  meta.field("namespace").text(),
		UID:        meta.field("uid").text(),
		IsMarked:   meta.field("deletionTimestamp").text() != "",
	}
	for _, owner := range meta.field("ownerReferences").elements(cborArray) {
		o.Owners = append(o.Owners, Owner{owner.field("uid").text(), string(owner.field("controller")) == cborTrue})
	}
	return o
}

// item is the encoding of a CBOR data item. Kubernetes writes no indefinite lengths, so they count as damage.
type item []byte

// head returns the major type, its argument, and what follows them.
func (i item) head() (major byte, argument uint64, rest item, ok bool) {
	if len(i) == 0 {
		return 0, 0, nil, false
	}

	major, info := i[0]>>5, i[0]&31
	if info < 24 {
		return major, uint64(info), i[1:], true
	}

	size := 1 << (info - 24)
	if size > 8 || size >= len(i) {
		return 0, 0, nil, false
	}
	for _, b := range i[1 : 1+size] {
		argument = argument<<8 | uint64(b)
	}
	return major, argument, i[1+size:], true
}

// cut splits off the first item, which is nil if it is damaged.
func (i item) cut() (first, rest item) {
	rest = i
	for pending := uint64(1); pending > 0; pending-- {
		major, argument, after, ok := rest.head()
		isLength := cborBytes <= major && major <= cborMap
		if !ok || (isLength && argument > uint64(len(after))) {
			return nil, nil
		}

		rest = after
		switch major {
		case cborBytes, cborText:
			rest = rest[argument:]
		case cborArray:
			pending += argument
		case cborMap:
			pending += 2 * argument
		case cborTag:
			pending++
		}
	}
	return i[:len(i)-len(rest)], rest
}

// elements returns those of an array, or the keys and values of a map in turn, up to any damage.
func (i item) elements(want byte) (all []item) {
	major, _, rest, _ := i.head()
	if major != want {
		return nil
	}

	for element, rest := rest.cut(); element != nil; element, rest = rest.cut() {
		all = append(all, element)
	}
	return all
}

func (i item) field(name string) item {
	for pairs := i.elements(cborMap); len(pairs) >= 2; pairs = pairs[2:] {
		if pairs[0].text() == name {
			return pairs[1]
		}
	}
	return nil
}

// text also accepts a byte string, which is how Kubernetes writes its strings.
func (i item) text() string {
	if major, _, rest, _ := i.head(); major == cborBytes || major == cborText {
		return string(rest)
	}
	return ""
}
