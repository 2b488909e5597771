package term

// Colour is one of ECMA-48's. The zero value is none.
type Colour string

// The colours.
const (
	Red    Colour = "31"
	Green  Colour = "32"
	Yellow Colour = "33"
)

// Paint colours a text for standard output if that is a terminal, unless NO_COLOR is set or TERM is dumb.
func (c *Console) Paint(colour Colour, text string) string {
	if colour == "" || !takesEscapes(c.Out) || c.Env("NO_COLOR") != "" || c.Env("TERM") == "dumb" {
		return text
	}
	return "\x1b[" + string(colour) + "m" + text + "\x1b[0m"
}
