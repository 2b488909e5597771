package carrier

const explanation = `载体 NUMBER，CENTRE 登记备份中心，备份库 REPOSITORY
========================================================

本载体存有加密备份的一部分。核对载体：sha256sum -c manifest-sha256.txt
取回档案：dengbei carrier join 把该备份库的全部载体合成一个目录（次序不限，并列出缺少的载体），dengbei carrier restore 凭证书取出一件。
没有 dengbei 时，按本载体 README.txt 的步骤操作；口令已丢失时，见本文件末尾。
proofs 中有查验策略和各档案的证书；含题名的证书和单件证明已加密，用第 4 步的 SEALING 作 age 密钥打开。

Carrier NUMBER of centre CENTRE, repository REPOSITORY
------------------------------------------------------

This carrier has a part of an encrypted backup. To check it: sha256sum -c manifest-sha256.txt
To get the records back: "dengbei carrier join" puts all carriers of the repository together, in any order, and names those that are missing;
"dengbei carrier restore" then takes out one record by its certificate.
Without dengbei, follow README.txt on this carrier. If the password is lost, read on.
proofs has the policy and each record's certificate. Those with titles, and item proofs, are encrypted: SEALING of step 4 is their age key.

用密钥份额得到口令 / From the officers' shares to the password
--------------------------------------------------------------

` + ShareFileSteps + ` 3. 用该短语打开载体 CARRIER 上的 escrow.age；该载体须是那次分存之后写入的。
    口令是 "REPOSITORY" 之后引号内的文字。用完后删除 shares.txt。
    The passphrase opens escrow.age on a CARRIER that was written after that split.
    The password stands in quotes behind "REPOSITORY". Delete shares.txt when you are done.
        age -d CARRIER/escrow.age

 4. 如其中没有该备份库，说明它建于分存之后。把 SEALING 换成 "sealing" 之后以 AGE-SECRET-KEY 开头的文字，算出口令；如有多个，逐个尝试。
    A repository that is not listed was made after the split. This prints its password. SEALING is the text behind "sealing" that
    begins with AGE-SECRET-KEY; if there are several, try each.
        echo 'import hmac; print(hmac.digest(b"SEALING", b"dengbei repository password v1 REPOSITORY", "sha256").hex())' | python3
`

// ShareFileSteps are the instructions from share files of any kind to the passphrase of escrow.age.
const ShareFileSteps = openShares + openWithPassphrase + combineShares

// ShareSteps is [ShareFileSteps] without the files that a passphrase opens.
const ShareSteps = openShares + combineShares

const openShares = `需要 age 和 python3（apt install age python3）。命令中的大写单词请换成实际的路径。
You need age and python3 (apt install age python3). Replace the words in capitals with your paths.

 1. 足够人数的密钥分存人在同一目录下，各用自己的密钥 KEY 打开自己的份额 SHARE：
    Enough officers each open their SHARE with their KEY, all in one directory:
        age -d -i KEY SHARE >>shares.txt
    在浏览器中领取的份额（.json）没有加密，改用： / A share that was collected in the browser (.json) is not encrypted. Use this instead:
        awk 1 SHARE >>shares.txt
`

const openWithPassphrase = `    带份额口令的文件（share-中心代码-….age）改用下面的命令，照纸上的写法输入口令，含连字符：
    A file with a passphrase (share-CODE-….age) needs this instead. Type the passphrase as it is written, with its hyphens:
        age -d SHARE | sed -n 's/^centre //p' >>shares.txt
    第三份在密封信封里的，先从本人的文件中取出 envelope.age，再用上面的命令打开它；其口令是第 1 张纸条、一个连字符、第 2 张纸条。
    For the sealed envelope, take envelope.age out of your own file, and open it as above. Its passphrase is slip 1, a hyphen, slip 2.
        age -d SHARE | sed -n '/^--/,$p' >envelope.age
`

const combineShares = `
 2. 合成份额，显示通行短语：
    Combine the shares. This prints a passphrase:
        echo '
        import base64, hmac, json, math
        n = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551
        shares = [json.loads(line) for line in open("shares.txt")]
        y = {s["index"]: int(s["share"], 16) for s in shares}
        secret = sum(y[i] * math.prod(j * pow(j - i, -1, n) for j in y if j != i) for i in y) % n
        key = hmac.digest(bytes(32), secret.to_bytes(32, "big"), "sha256")
        derive = lambda use: hmac.digest(key, b"dengbei escrow " + use + b" v1" + bytes([1]), "sha256")
        assert derive(b"check")[:16].hex() == shares[0]["check"], "too few shares, or shares of different splits"
        print(base64.b32encode(derive(b"bundle")).decode().rstrip("=").lower())
        ' | sed 's/^ *//' | python3

`
