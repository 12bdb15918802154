namespace Cluster.Storage.Archive.Stores;

/// <summary>How a server differs from others, as <see cref="S3Probe"/> found it.</summary>
/// <param name="ComparesTags">It ignores Content-MD5, but its entity tag is the MD5 of what arrived.</param>
/// <param name="BareTags">If-Match holds only without the tag's quotes.</param>
/// <param name="MatchesMissing">If-Match lets a put through when there is no object, so the store looks first.</param>
internal readonly record struct S3Dialect(bool ComparesTags, bool BareTags, bool MatchesMissing)
{
    public static bool TagIsMd5(string? tag, ReadOnlySpan<byte> md5) =>
        tag.AsSpan().Trim('"').Equals(Convert.ToHexString(md5), StringComparison.OrdinalIgnoreCase);

    public string? IfMatch(PutCondition condition) => BareTags ? condition.Tag?.Trim('"') : condition.Tag;

    /// <summary>Returns the tag of an upload's answer, or throws if the answer does not confirm the upload.</summary>
    public string Confirm(string name, string? tag, ReadOnlySpan<byte> md5)
    {
        if (string.IsNullOrEmpty(tag))
            throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "put", name, "the answer has no ETag");
        if (ComparesTags && !TagIsMd5(tag, md5))
            throw new ObjectStoreException(ObjectStoreProblem.Mismatch, "put", name, "the server has received other bytes than were sent");
        return tag;
    }
}
