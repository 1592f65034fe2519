package advice

import "encoding/json"

// Packed is advice that can be compared with ==. It accompanies a text in a struct that has to stay comparable.
type Packed struct{ steps string }

// Pack returns the text, and its steps for Packed.For.
func (a Advice) Pack() (string, Packed) {
	if !a.HasCommand() {
		return a.String(), Packed{}
	}

	steps, _ := json.Marshal([]Step(a)) // strings cannot fail
	return a.String(), Packed{string(steps)}
}

// For is like Advice.For.
func (p Packed) For(text string) Advice {
	var steps []Step
	_ = json.Unmarshal([]byte(p.steps), &steps) // the zero value has none
	return Advice(steps).For(text)
}
