namespace Cluster.ObjectStores.Stores;

/// <summary>
/// An object name is a slash-separated list of parts made of letters, digits and <c>. _ - = + @</c>. No part starts with a dot, which
/// prevents path traversal and hides the store's own files. The archive never writes names that differ only in case, because some file
/// systems ignore case.
/// </summary>
internal static class ObjectName
{
    public const int CharsMax = 900;

    /// <summary>The file system limit, minus the suffix of a temporary name.</summary>
    public const int PartCharsMax = 200;

    public static bool IsValid(ReadOnlySpan<char> name)
    {
        if (name.Length is 0 or > CharsMax)
            return false;
        foreach (var range in name.Split('/'))
        {
            var part = name[range];
            if (part.Length is 0 or > PartCharsMax || part[0] == '.')
                return false;
            foreach (var letter in part)
            {
                if (!char.IsAsciiLetterOrDigit(letter) && !"._-=+@".Contains(letter, StringComparison.Ordinal))
                    return false;
            }
        }

        return true;
    }

    /// <summary>Throws <see cref="ObjectStoreException"/> (Invalid).</summary>
    public static void Check(string operation, string name)
    {
        if (!IsValid(name))
            throw new ObjectStoreException(ObjectStoreProblem.Invalid, operation, $"'{name}'", "invalid object name");
    }

    /// <summary>A prefix may end anywhere within a name. An empty prefix matches everything.</summary>
    internal static void CheckPrefix(string prefix)
    {
        if (prefix.Length > 0 && !IsValid(prefix.EndsWith('/') ? prefix.AsSpan(0, prefix.Length - 1) : prefix))
            throw new ObjectStoreException(ObjectStoreProblem.Invalid, "list", $"'{prefix}'", "invalid object name prefix");
    }
}
