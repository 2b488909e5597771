#include "textflag.h"

// AVX-512 has rotations and functions of three operands. The registers stay 256 bits wide: wider ones lower the clock of many Xeons.

#define ROL(n, x, y) VPROLD $(n), x, y

#define XOR3(x, y, z) VPTERNLOGD $0x96, x, y, z

#define MIX(n, x) \
	ROL(n, x, Y12)     \
	ROL((n+8), x, Y13) \
	XOR3(Y12, Y13, x)

// TERNARY applies a truth table.
#define TERNARY(table, x, y, z) \
	VMOVDQA    x, Y10 \
	VPTERNLOGD $(table), z, y, Y10

#define PARITY(x, y, z) TERNARY(0x96, x, y, z)
#define MAJORITY(x, y, z) TERNARY(0xe8, x, y, z)
#define CHOICE(x, y, z) TERNARY(0xca, x, y, z)

#include "lanes_amd64.h"
#include "sha256_amd64.h"
#include "sm3_amd64.h"

// func sha256AVX512(state *[8][8]uint32, from *[8]*byte, constants *[64]uint32, blocks int)
TEXT ·sha256AVX512(SB), 0, $2208-32
	MOVQ from+8(FP), AX
	MOVQ state+0(FP), BX
	ENTER

block:
	MOVQ constants+16(FP), CX
	SHA_BLOCK
	MOVQ state+0(FP), BX
	CHAIN(VPADDD)
	DECQ blocks+24(FP)
	JNZ  block

	VZEROUPPER
	RET

// func sm3AVX512(state *[8][8]uint32, from *[8]*byte, constants *[64]uint32, blocks int)
TEXT ·sm3AVX512(SB), 0, $2208-32
	MOVQ from+8(FP), AX
	MOVQ state+0(FP), BX
	ENTER

block:
	MOVQ constants+16(FP), CX
	SM3_BLOCK
	MOVQ state+0(FP), BX
	CHAIN(VPXOR)
	DECQ blocks+24(FP)
	JNZ  block

	VZEROUPPER
	RET
