//go:build !amd64

package dwac

const (
	hasVectors  = false
	vectorBytes = 0
)

func suspect(*[sieveBytes][2][16]byte, []byte) (int, uint32) { panic("dwac: no vectors") }
