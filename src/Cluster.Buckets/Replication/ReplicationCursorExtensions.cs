namespace Cluster.Buckets.Replication;

/// <summary>A cursor in terms of commits and pages.</summary>
internal static class ReplicationCursorExtensions
{
    extension(ReplicationCursor cursor)
    {
        public CommitId Commit => new(cursor.Generation, cursor.Sequence);

        /// <summary>The replica has every page whose current version is not after this one.</summary>
        public PageVersion Through => cursor.IsPartial ? new(cursor.PartSequence, cursor.PartPage) : PageVersion.EndOf(cursor.Sequence);

        public static ReplicationCursor At(CommitId commit, PageVersion part = default) =>
            new(commit.Generation, commit.Sequence, part.Sequence, part.Page);
    }
}
