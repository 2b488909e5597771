#include "textflag.h"

// Each register has one word of eight contents: A to H are Y0 to Y7. Y14 turns bytes around, Y15 rotates by eight bits; Y8 to Y13 are for
// intermediate results. The 68 words of the expanded message lie on the stack from DI on, and BX points to that of the round.

// ROL sets y to x, rotated to the left by n bits.
#define ROL(n, x, y) \
	VPSRLD $(32-n), x, Y13 \
	VPSLLD $(n), x, y      \
	VPOR   Y13, y, y

// MIX makes x of x ^ x<<<n ^ x<<<(n+8): that is P0 with 9 and P1 with 15.
#define MIX(n, x) \
	ROL(n, x, Y12)        \
	VPXOR   Y12, x, x     \
	VPSHUFB Y15, Y12, Y12 \
	VPXOR   Y12, x, x

// TAKE has four words each of two contents in y.
#define TAKE(p, q, at, x, y) \
	VMOVDQU     at(p)(SI*1), x \
	VINSERTI128 $1, at(q)(SI*1), y, y

#define PUT(y, at) \
	VPSHUFB Y14, y, y \
	VMOVDQU y, (at)(DI)

// LOAD stores the four words from byte at of the blocks on.
#define LOAD(at) \
	TAKE(R8, R12, at, X8, Y8)    \
	TAKE(R9, R13, at, X9, Y9)    \
	TAKE(R10, AX, at, X10, Y10)  \
	TAKE(R11, DX, at, X11, Y11)  \
	VPUNPCKLDQ  Y9, Y8, Y12      \
	VPUNPCKHDQ  Y9, Y8, Y13      \
	VPUNPCKLDQ  Y11, Y10, Y8     \
	VPUNPCKHDQ  Y11, Y10, Y9     \
	VPUNPCKLQDQ Y8, Y12, Y10     \
	VPUNPCKHQDQ Y8, Y12, Y11     \
	VPUNPCKLQDQ Y9, Y13, Y12     \
	VPUNPCKHQDQ Y9, Y13, Y13     \
	PUT(Y10, 8*at)               \
	PUT(Y11, 8*at+32)            \
	PUT(Y12, 8*at+64)            \
	PUT(Y13, 8*at+96)

// The boolean functions, into Y10.
#define PARITY(x, y, z) \
	VPXOR y, z, Y10 \
	VPXOR x, Y10, Y10

#define MAJORITY(x, y, z) \
	VPOR  y, z, Y10   \
	VPAND y, z, Y11   \
	VPAND x, Y10, Y10 \
	VPOR  Y11, Y10, Y10

#define CHOICE(x, y, z) \
	VPXOR y, z, Y10   \
	VPAND x, Y10, Y10 \
	VPXOR z, Y10, Y10

// ROUND is the n-th from BX and CX on. It leaves the next A in d, and the next E in h.
#define ROUND(FF, GG, n, a, b, c, d, e, f, g, h) \
	ROL(12, a, Y8)                      \
	VPBROADCASTD (4*n)(CX), Y9          \
	VPADDD       Y8, Y9, Y9             \
	VPADDD       e, Y9, Y9              \
	ROL(7, Y9, Y9)                      \
	VMOVDQU      (32*n)(BX), Y11        \
	VPADDD       Y11, h, h              \
	VPXOR        (32*n+128)(BX), Y11, Y11 \
	VPADDD       Y11, d, d              \
	GG(e, f, g)                         \
	VPADDD       Y10, h, h              \
	VPADDD       Y9, h, h               \
	MIX(9, h)                           \
	FF(a, b, c)                         \
	VPADDD       Y10, d, d              \
	VPXOR        Y9, Y8, Y8             \
	VPADDD       Y8, d, d               \
	ROL(9, b, b)                        \
	ROL(19, f, f)

#define ROUNDS4(FF, GG) \
	ROUND(FF, GG, 0, Y0, Y1, Y2, Y3, Y4, Y5, Y6, Y7) \
	ROUND(FF, GG, 1, Y3, Y0, Y1, Y2, Y7, Y4, Y5, Y6) \
	ROUND(FF, GG, 2, Y2, Y3, Y0, Y1, Y6, Y7, Y4, Y5) \
	ROUND(FF, GG, 3, Y1, Y2, Y3, Y0, Y5, Y6, Y7, Y4) \
	ADDQ $128, BX                                    \
	ADDQ $16, CX

#define CHAIN(y, at) \
	VPXOR   at(BX), y, y \
	VMOVDQU y, at(BX)

// func blocks8(state *[8][8]uint32, from *[8]*byte, constants *[64]uint32, blocks int)
TEXT ·blocks8(SB), 0, $2208-32
	MOVQ           from+8(FP), BX
	MOVQ           (BX), R8
	MOVQ           8(BX), R9
	MOVQ           16(BX), R10
	MOVQ           24(BX), R11
	MOVQ           32(BX), R12
	MOVQ           40(BX), R13
	MOVQ           48(BX), AX
	MOVQ           56(BX), DX
	XORL           SI, SI
	LEAQ           31(SP), DI
	ANDQ           $-32, DI
	VBROADCASTI128 turn<>(SB), Y14
	VBROADCASTI128 eight<>(SB), Y15
	MOVQ           state+0(FP), BX
	VMOVDQU        (BX), Y0
	VMOVDQU        32(BX), Y1
	VMOVDQU        64(BX), Y2
	VMOVDQU        96(BX), Y3
	VMOVDQU        128(BX), Y4
	VMOVDQU        160(BX), Y5
	VMOVDQU        192(BX), Y6
	VMOVDQU        224(BX), Y7

block:
	LOAD(0)
	LOAD(16)
	LOAD(32)
	LOAD(48)
	LEAQ (16*32)(DI), BX
	LEAQ (68*32)(DI), R14

expand:
	VMOVDQU (-3*32)(BX), Y8
	ROL(15, Y8, Y8)
	VPXOR   (-16*32)(BX), Y8, Y8
	VPXOR   (-9*32)(BX), Y8, Y8
	MIX(15, Y8)
	VMOVDQU (-13*32)(BX), Y9
	ROL(7, Y9, Y9)
	VPXOR   (-6*32)(BX), Y9, Y9
	VPXOR   Y9, Y8, Y8
	VMOVDQU Y8, (BX)
	ADDQ    $32, BX
	CMPQ    BX, R14
	JNE     expand

	MOVQ DI, BX
	MOVQ constants+16(FP), CX
	LEAQ (16*32)(DI), R14

early:
	ROUNDS4(PARITY, PARITY)
	CMPQ BX, R14
	JNE  early
	LEAQ (64*32)(DI), R14

late:
	ROUNDS4(MAJORITY, CHOICE)
	CMPQ BX, R14
	JNE  late

	MOVQ state+0(FP), BX
	CHAIN(Y0, 0)
	CHAIN(Y1, 32)
	CHAIN(Y2, 64)
	CHAIN(Y3, 96)
	CHAIN(Y4, 128)
	CHAIN(Y5, 160)
	CHAIN(Y6, 192)
	CHAIN(Y7, 224)
	ADDQ $64, SI
	DECQ blocks+24(FP)
	JNZ  block

	VZEROUPPER
	RET

// Orders of bytes: of a word in a message, and of one that is rotated to the left by eight bits.
DATA turn<>+0(SB)/8, $0x0405060700010203
DATA turn<>+8(SB)/8, $0x0c0d0e0f08090a0b
GLOBL turn<>(SB), RODATA|NOPTR, $16

DATA eight<>+0(SB)/8, $0x0605040702010003
DATA eight<>+8(SB)/8, $0x0e0d0c0f0a09080b
GLOBL eight<>(SB), RODATA|NOPTR, $16
