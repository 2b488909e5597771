#include "textflag.h"

#define ROL(n, x, y) \
	VPSRLD $(32-n), x, Y13 \
	VPSLLD $(n), x, y      \
	VPOR   Y13, y, y

#define XOR3(x, y, z) \
	VPXOR x, z, z \
	VPXOR y, z, z

#define MIX(n, x) \
	ROL(n, x, Y12)        \
	VPXOR   Y12, x, x     \
	VPSHUFB Y15, Y12, Y12 \
	VPXOR   Y12, x, x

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

#include "lanes_amd64.h"
#include "sha256_amd64.h"
#include "sm3_amd64.h"

// func sha256AVX2(state *[8][8]uint32, from *[8]*byte, constants *[64]uint32, blocks int)
TEXT ·sha256AVX2(SB), 0, $2208-32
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

// func sm3AVX2(state *[8][8]uint32, from *[8]*byte, constants *[64]uint32, blocks int)
TEXT ·sm3AVX2(SB), 0, $2208-32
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

// func sm3Expand(to *expansion, blocks *[512]byte)
TEXT ·sm3Expand(SB), NOSPLIT, $0-16
	MOVQ           to+0(FP), DI
	MOVQ           blocks+8(FP), R8
	LEAQ           64(R8), R9
	LEAQ           128(R8), R10
	LEAQ           192(R8), R11
	LEAQ           256(R8), R12
	LEAQ           320(R8), R13
	LEAQ           384(R8), AX
	LEAQ           448(R8), DX
	XORL           SI, SI
	VBROADCASTI128 turn<>(SB), Y14
	VBROADCASTI128 eight<>(SB), Y15
	SM3_EXPAND

	LEAQ (64*32)(DI), R14

prime:
	VMOVDQU (DI), Y8
	VPXOR   (4*32)(DI), Y8, Y8
	VMOVDQU Y8, (68*32)(DI)
	ADDQ    $32, DI
	CMPQ    DI, R14
	JNE     prime

	VZEROUPPER
	RET
