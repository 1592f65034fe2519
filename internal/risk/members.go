package risk

import "fmt"

// EvenSize is the code of an even number of voters.
const EvenSize Code = "even-size"

func evenSize(f Facts) []Risk {
	voters := f.Status.Voters
	if voters == 0 || voters%2 == 1 {
		return nil
	}
	return []Risk{{Code: EvenSize, Urgency: Advice,
		Text:   fmt.Sprintf("%d voters survive no more faults than %d", voters, voters-1),
		Remedy: "add a member, or remove one"}}
}
