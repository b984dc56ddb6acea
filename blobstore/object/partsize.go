package object

// streamedBytesMax is the size up to which a blob can be sent while it arrives. A larger blob is sent afterwards.
const streamedBytesMax = 1 << 40

// partSizes returns the size of each part of a blob by its index (ADR 178).
type partSizes func(index int64) int64

// equalParts divides a blob of a known size into at most partsMax parts; 0 means no limit.
func equalParts(least, partsMax, size int64) partSizes {
	each := least
	if partsMax > 0 {
		each = max(least, (size+partsMax-1)/partsMax)
	}
	return func(int64) int64 { return each }
}

// growingParts divides a blob of an unknown size. The first half of the parts have the least size, so that little is
// left to send after the last byte. Each later part is one step larger than the part before. The n steps add more than
// step × n² ÷ 2 bytes, which is streamedBytesMax.
//
// For example, S3 gets 5,000 parts of 5 MiB. The next parts grow by 86 KiB each, up to 424 MiB.
func growingParts(least, partsMax int64) partSizes {
	half := partsMax / 2
	return func(index int64) int64 {
		if half == 0 || index < half {
			return least
		}
		step := 2 * streamedBytesMax / (half * half)
		return least + (index-half+1)*step
	}
}
