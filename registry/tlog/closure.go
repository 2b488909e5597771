package tlog

import "fmt"

// ClosureStatement is what an authority signs for a step in closing the centre of a code. terms is the hex digest of the step's other fields.
func ClosureStatement(origin, code, successor, terms string) []byte {
	return fmt.Appendf(nil, "dengbei/closure/v1\nnetwork %s\ncentre %s\nsuccessor %s\nterms %s\n", origin, code, successor, terms)
}
