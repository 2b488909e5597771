#include "textflag.h"

// Y0 to Y7 are the tables, and Y8 has 15 in each byte.

// PLACE sets y to the groups that have, at a place, what the file has so many bytes behind each offset.
#define PLACE(at, lower, upper, y) \
	VMOVDQU at(SI)(AX*1), y \
	VPSRLW  $4, y, Y9       \
	VPAND   Y8, y, y        \
	VPAND   Y8, Y9, Y9      \
	VPSHUFB y, lower, y     \
	VPSHUFB Y9, upper, Y9   \
	VPAND   Y9, y, y

// func suspect(halves *[4][2][16]byte, b []byte) (passed int, suspects uint32)
TEXT ·suspect(SB), NOSPLIT, $0-44
	MOVQ halves+0(FP), DI
	MOVQ b_base+8(FP), SI
	MOVQ b_len+16(FP), CX
	SUBQ $36, CX

	VBROADCASTI128 0(DI), Y0
	VBROADCASTI128 16(DI), Y1
	VBROADCASTI128 32(DI), Y2
	VBROADCASTI128 48(DI), Y3
	VBROADCASTI128 64(DI), Y4
	VBROADCASTI128 80(DI), Y5
	VBROADCASTI128 96(DI), Y6
	VBROADCASTI128 112(DI), Y7
	MOVL           $15, AX
	VMOVD          AX, X8
	VPBROADCASTB   X8, Y8
	VPXOR          Y14, Y14, Y14
	XORL           AX, AX

next:
	PLACE(0, Y0, Y1, Y10)
	PLACE(1, Y2, Y3, Y11)
	PLACE(2, Y4, Y5, Y12)
	PLACE(3, Y6, Y7, Y13)
	VPAND     Y11, Y10, Y10
	VPAND     Y13, Y12, Y12
	VPAND     Y12, Y10, Y10
	VPCMPEQB  Y14, Y10, Y10
	VPMOVMSKB Y10, DX
	ADDQ      $32, AX
	XORL      $-1, DX
	JNZ       done
	CMPQ      AX, CX
	JLE       next

done:
	VZEROUPPER
	MOVQ AX, passed+32(FP)
	MOVL DX, suspects+40(FP)
	RET
