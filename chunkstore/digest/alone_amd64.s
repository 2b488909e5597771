#include "textflag.h"

// The rounds of SM3 (GB/T 32905, 5.3.3) for one block, whose message sm3Expand has expanded. A to H are AX to DX and R8 to R11.

// The block is one lane of an expansion: its words lie 32 bytes apart from SI on, first W and then W'.
#define W(j)  (32*(j))(SI)
#define WW(j) (32*(68+(j)))(SI)

// ROTATED is the constant t of round j, and SIGNED makes a displacement of its lower 32 bits.
#define ROTATED(t, j) ((t<<((j)%32))|(t>>(32-(j)%32)))
#define SIGNED(x)     (((x&0xffffffff)^0x80000000)-0x80000000)

// FF adds its boolean function to d, and GG to h. Each takes the newest word, a or e, as late as it can.

#define FF0(a, b, c, d) \
	MOVL b, R14 \
	XORL c, R14 \
	XORL a, R14 \
	ADDL R14, d

#define FF1(a, b, c, d) \
	MOVL  b, R14      \
	XORL  c, R14      \
	ANDNL b, R14, R15 \
	ANDL  a, R14      \
	XORL  R15, R14    \
	ADDL  R14, d

#define GG0(e, f, g, h) \
	MOVL f, R14 \
	XORL g, R14 \
	XORL e, R14 \
	ADDL R14, h

#define GG1(e, f, g, h) \
	MOVL f, R14 \
	XORL g, R14 \
	ANDL e, R14 \
	XORL g, R14 \
	ADDL R14, h

// ROUND leaves the next A in d, and the next E in h. The way from E to the next E is the longest, so it comes first.
#define ROUND(FF, GG, j, t, a, b, c, d, e, f, g, h) \
	RORXL $20, a, R12   \
	LEAL  SIGNED(ROTATED(t, j))(R12), R13 \
	ADDL  e, R13        \
	ADDL  W(j), h       \
	GG(e, f, g, h)      \
	RORXL $25, R13, R13 \
	ADDL  R13, h        \
	RORXL $23, h, R14   \
	RORXL $15, h, R15   \
	XORL  R14, h        \
	XORL  R15, h        \
	ADDL  WW(j), d      \
	FF(a, b, c, d)      \
	XORL  R13, R12      \
	ADDL  R12, d        \
	RORXL $23, b, b     \
	RORXL $13, f, f

#define ROUNDS4(FF, GG, t, j) \
	ROUND(FF, GG, j, t, AX, BX, CX, DX, R8, R9, R10, R11)   \
	ROUND(FF, GG, j+1, t, DX, AX, BX, CX, R11, R8, R9, R10) \
	ROUND(FF, GG, j+2, t, CX, DX, AX, BX, R10, R11, R8, R9) \
	ROUND(FF, GG, j+3, t, BX, CX, DX, AX, R9, R10, R11, R8)

#define ROUNDS16(FF, GG, t, j) \
	ROUNDS4(FF, GG, t, j)   \
	ROUNDS4(FF, GG, t, j+4) \
	ROUNDS4(FF, GG, t, j+8) \
	ROUNDS4(FF, GG, t, j+12)

// func sm3Rounds(state *[8]uint32, lane *uint32)
TEXT ·sm3Rounds(SB), NOSPLIT, $0-16
	MOVQ state+0(FP), DI
	MOVQ lane+8(FP), SI
	MOVL (DI), AX
	MOVL 4(DI), BX
	MOVL 8(DI), CX
	MOVL 12(DI), DX
	MOVL 16(DI), R8
	MOVL 20(DI), R9
	MOVL 24(DI), R10
	MOVL 28(DI), R11

	ROUNDS16(FF0, GG0, 0x79cc4519, 0)
	ROUNDS16(FF1, GG1, 0x7a879d8a, 16)
	ROUNDS16(FF1, GG1, 0x7a879d8a, 32)
	ROUNDS16(FF1, GG1, 0x7a879d8a, 48)

	XORL AX, 0(DI)
	XORL BX, 4(DI)
	XORL CX, 8(DI)
	XORL DX, 12(DI)
	XORL R8, 16(DI)
	XORL R9, 20(DI)
	XORL R10, 24(DI)
	XORL R11, 28(DI)
	RET
