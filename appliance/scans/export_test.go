package scans

// SetBatchMax lets a few images stand for a large registry. It must be called before Run.
func (s *Service) SetBatchMax(n int) { s.batchMax = n }
