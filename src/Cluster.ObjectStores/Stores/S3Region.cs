namespace Cluster.ObjectStores.Stores;

/// <summary>The region of the environment or the profile. Unlike the SDK's search, it never waits for a metadata service.</summary>
internal static class S3Region
{
    public const string Default = "us-east-1";

    public static string Find(Func<string, string?> environment)
    {
        var profile = Variable("AWS_PROFILE") ?? "default";
        var folder = Path.Combine(Variable("HOME") ?? Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".aws");
        return Variable("AWS_REGION") ?? Variable("AWS_DEFAULT_REGION")
            ?? InFile(Variable("AWS_SHARED_CREDENTIALS_FILE") ?? Path.Combine(folder, "credentials"), profile)
            ?? InFile(Variable("AWS_CONFIG_FILE") ?? Path.Combine(folder, "config"), profile)
            ?? Default;

        string? Variable(string name) => environment(name)?.Trim() is { Length: > 0 } value ? value : null;
    }

    private static string? InFile(string path, string profile)
    {
        var isInProfile = false;
        foreach (var line in Lines(path))
        {
            var text = line.Split('#', ';')[0].Trim();
            if (text is ['[', .. var section, ']'])
            {
                var name = section.Trim();
                isInProfile = (name.StartsWith("profile ", StringComparison.Ordinal) ? name["profile ".Length..].Trim() : name) == profile;
            }
            else if (isInProfile && text.Split('=', 2, StringSplitOptions.TrimEntries) is [var key, { Length: > 0 } value]
                && key.Equals("region", StringComparison.OrdinalIgnoreCase))
            {
                return value;
            }
        }

        return null;
    }

    private static string[] Lines(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllLines(path) : [];
        }
        catch (UnauthorizedAccessException)
        {
            // The profile is another user's, as when a service has inherited HOME.
            return [];
        }
        catch (IOException error)
        {
            var reason = $"the profile's region cannot be read ({error.Message}); add region=NAME to the archive's address";
            throw new ObjectStoreException(ObjectStoreProblem.Invalid, "open", path, reason, error);
        }
    }
}
