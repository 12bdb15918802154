namespace Cluster.ObjectStores.Stores;

/// <summary>The server quirks that <see cref="StoreProbe"/> detected.</summary>
/// <param name="ComparesTags">It ignores Content-MD5, but its entity tag is the MD5 of what arrived.</param>
/// <param name="BareTags">If-Match works only with an unquoted tag.</param>
/// <param name="MatchesMissing">If-Match succeeds for a missing object, so the store checks for existence first.</param>
internal readonly record struct S3Dialect(bool ComparesTags, bool BareTags, bool MatchesMissing)
{
    public static bool TagIsMd5(string? tag, ReadOnlySpan<byte> md5) =>
        tag.AsSpan().Trim('"').Equals(Convert.ToHexString(md5), StringComparison.OrdinalIgnoreCase);

    public string? IfMatch(PutCondition condition) => BareTags ? condition.Tag?.Trim('"') : condition.Tag;

    /// <summary>Returns the tag from an upload's response, or throws if the response does not confirm the upload.</summary>
    public string Confirm(string name, string? tag, ReadOnlySpan<byte> md5)
    {
        if (string.IsNullOrEmpty(tag))
            throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "put", name, "the response has no ETag");
        if (ComparesTags && !TagIsMd5(tag, md5))
            throw new ObjectStoreException(ObjectStoreProblem.Mismatch, "put", name, "the data was corrupted on its way to the server");
        return tag;
    }
}
