// What both algorithms share. Each register has one word of eight contents: A to H are Y0 to Y7. Y14 swaps bytes, Y15 rotates by eight
// bits; Y8 to Y13 are for intermediate results. The expanded message lies on the stack from DI on, and BX points to the round's word.
//
// The including file defines these for its instruction set:
//   ROL(n, x, y)   sets y to x, rotated to the left by n bits
//   XOR3(x, y, z)  sets z to x ^ y ^ z
//   MIX(n, x)      sets x to x ^ x<<<n ^ x<<<(n+8)
//   PARITY, MAJORITY and CHOICE(x, y, z) leave their boolean function in Y10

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

// ENTER loads the eight addresses from AX and the states from BX.
#define ENTER \
	MOVQ           (AX), R8         \
	MOVQ           8(AX), R9        \
	MOVQ           16(AX), R10      \
	MOVQ           24(AX), R11      \
	MOVQ           32(AX), R12      \
	MOVQ           40(AX), R13      \
	MOVQ           56(AX), DX       \
	MOVQ           48(AX), AX       \
	XORL           SI, SI           \
	LEAQ           31(SP), DI       \
	ANDQ           $-32, DI         \
	VBROADCASTI128 turn<>(SB), Y14  \
	VBROADCASTI128 eight<>(SB), Y15 \
	VMOVDQU        0(BX), Y0 \
	VMOVDQU        32(BX), Y1 \
	VMOVDQU        64(BX), Y2 \
	VMOVDQU        96(BX), Y3 \
	VMOVDQU        128(BX), Y4 \
	VMOVDQU        160(BX), Y5 \
	VMOVDQU        192(BX), Y6 \
	VMOVDQU        224(BX), Y7

#define LOAD_BLOCK \
	LOAD(0)  \
	LOAD(16) \
	LOAD(32) \
	LOAD(48) \
	ADDQ $64, SI

#define CHAIN1(OP, y, at) \
	OP      at(BX), y, y \
	VMOVDQU y, at(BX)

// CHAIN combines the registers with the states at BX.
#define CHAIN(OP) \
	CHAIN1(OP, Y0, 0) \
	CHAIN1(OP, Y1, 32) \
	CHAIN1(OP, Y2, 64) \
	CHAIN1(OP, Y3, 96) \
	CHAIN1(OP, Y4, 128) \
	CHAIN1(OP, Y5, 160) \
	CHAIN1(OP, Y6, 192) \
	CHAIN1(OP, Y7, 224)

// Orders of bytes: of a word in a message, and of one that is rotated to the left by eight bits.
DATA turn<>+0(SB)/8, $0x0405060700010203
DATA turn<>+8(SB)/8, $0x0c0d0e0f08090a0b
GLOBL turn<>(SB), RODATA|NOPTR, $16

DATA eight<>+0(SB)/8, $0x0605040702010003
DATA eight<>+8(SB)/8, $0x0e0d0c0f0a09080b
GLOBL eight<>(SB), RODATA|NOPTR, $16
