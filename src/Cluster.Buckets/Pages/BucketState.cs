using System.Runtime.InteropServices;

namespace Cluster.Buckets.Pages;

/// <summary>What the file header and a commit frame store. The default is an empty bucket.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct BucketState(CommitId Commit, int PageCount, bool IsReplica);
