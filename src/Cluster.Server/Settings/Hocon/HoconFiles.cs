using System.Text.RegularExpressions;
using Cluster.Platform.Files;

namespace Cluster.Server.Settings.Hocon;

/// <summary>Reads a configuration file and the files that it includes.</summary>
internal sealed partial class HoconFiles(string main)
{
    /// <summary>This also ends a cycle, even through symbolic links, and files that each include the next twice.</summary>
    private const int IncludesMax = 100;

    private int _includes;

    public List<string> Warnings { get; } = [];

    /// <summary>One of the files that has given its text away, or null.</summary>
    public string? Pipe { get; private set; }

    /// <exception cref="SettingsException">It is not a usable text.</exception>
    public string Read(string path)
    {
        string text;
        try
        {
            using var file = File.OpenRead(path);
            if (!file.CanSeek) Pipe = path;
            text = TextFile.Read(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException or ArgumentException)
        {
            throw new SettingsException($"{path}: cannot be read: {e.Message}", e);
        }

        if (text.AsSpan(0, Math.Min(2, text.Length)).Contains('\0'))
            throw new SettingsException($"{path}: it looks like UTF-16 without a byte order mark; save it as UTF-8");
        // HOCON trims strings, and an empty password means none.
        if (BlankCredential().IsMatch(text.Replace('\r', '\n')))
            throw new SettingsException($"{path}: a password or secret of only spaces would disable authentication");
        return text;
    }

    /// <summary>Null if an optional file does not exist. One that exists and cannot be read is an error.</summary>
    public HoconScanner? Include(string name, bool isRequired, SourceLine at)
    {
        if (++_includes > IncludesMax) throw HoconScanner.Error(at, $"a file includes itself, or there are over {IncludesMax} includes");
        if (name.Contains("://", StringComparison.Ordinal) || name.Contains('*'))
            throw HoconScanner.Error(at, "include takes the name of one file, not a URL or a pattern");
        string path = Path.Combine(Path.GetDirectoryName(at.File ?? main) ?? "", name);
        if (!File.Exists(path) && File.Exists(path + ".conf")) path += ".conf";
        try
        {
            return new HoconScanner(Read(path), path);
        }
        catch (SettingsException e)
        {
            if (isRequired || e.InnerException is not (FileNotFoundException or DirectoryNotFoundException))
                throw HoconScanner.Error(at, e.Message);
            Warnings.Add($"{main}: {at}: {path} is not included, because it does not exist");
            return null;
        }
    }

    [GeneratedRegex("""^[^#/\n]*\b(password|secret)\s*[=:]\s*"[ \t]+["]""", RegexOptions.Multiline)]
    private static partial Regex BlankCredential();
}
