using Cluster.Commands.Access;
using Cluster.Platform.Files;

namespace Cluster.Server.Users;

/// <summary>The file of cluster.resp.acl-file: one line `user NAME RULE …` for each user. Thread-safe.</summary>
internal sealed class AclFile(string path, AccessControl access)
{
    private const int BytesMax = 16 << 20;

    private readonly Lock _using = new();

    /// <summary>The content that was last loaded.</summary>
    private string? _known;

    public string Path => path;

    /// <summary>Replaces the users. If anything is wrong, it changes nothing and returns the file, the line and the reason.</summary>
    /// <param name="onlyIfChanged">For a watch, which may see a file that is half written.</param>
    public string? Load(bool onlyIfChanged = false)
    {
        lock (_using)
        {
            string text;
            try
            {
                using var file = File.OpenRead(path);
                if (file.Length > BytesMax) return $"{path}: the file has more than {BytesMax} bytes";
                text = TextFile.Read(file);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return $"{path}: {e.Message}";
            }

            if (onlyIfChanged && text == _known) return null;
            var users = new Dictionary<string, UserRules>(StringComparer.Ordinal);
            string[] lines = text.Split(["\r\n", "\r", "\n"], StringSplitOptions.None);
            for (int i = 0; i < lines.Length; i++)
                if (ReadLine(lines[i], users) is { } reason) return $"{path}:{i + 1}: {reason}";
            // An editor may empty the file before it writes the new content.
            if (onlyIfChanged && users.Count == 0) return $"{path}: there is no user in it";
            access.Replace(users);
            _known = text;
            return null;
        }
    }

    private string? ReadLine(string line, Dictionary<string, UserRules> users)
    {
        string[] words = AclText.FromUnicode(line).Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        if (line.StartsWith('\0') || line is [_, '\0', ..]) return "the file is neither UTF-8 nor UTF-16 with a byte order mark";
        if (words is [] or [['#', ..], ..]) return null;
        if (line.Any(letter => char.IsWhiteSpace(letter) && !char.IsAscii(letter)))
            return "it has a no-break space or the like; use a plain space, or give such a password by its hash";
        if (words is not ["user", var name, .. var rules]) return "expected `user NAME RULE ...`";
        if (users.ContainsKey(name)) return $"Duplicate user '{name}' found";
        if (users.Count == AccessControl.UsersMax) return $"a node has at most {AccessControl.UsersMax} users";
        var editor = new UserEditor(name, null, access.StartsWithAllChannels);
        if (editor.Apply(rules) is { } error) return Describe(error, rules);
        users[name] = editor.Result;
        return null;
    }

    /// <summary>A rule is named by its place if it is a password or a hash, or may be the rest of a password with spaces.</summary>
    private static string Describe(RuleError error, string[] rules)
    {
        if (error.Rule is not { } rule) return error.Reason;
        int index = Array.IndexOf(rules, rule.Split(' ')[0]);
        bool followsPassword = index > 0 && rules[index - 1][0] is '>' or '<' && rule[0] is not ('+' or '-');
        return $"{(followsPassword || rule.AsSpan().ContainsAny("><#!") ? $"rule {index + 1}" : $"'{rule}'")}: {error.Reason}";
    }
}
