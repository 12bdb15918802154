namespace Cluster.Server.Settings;

/// <summary>The configuration is invalid. The one-line message names the key or file and what was expected. The exit code is 2.</summary>
internal sealed class SettingsException : Exception
{
    public SettingsException(string message)
        : base(OneLine(message))
    {
    }

    public SettingsException(string message, Exception cause)
        : base(OneLine(message), cause)
    {
    }

    /// <summary>The setting that has broken a rule across settings, or null.</summary>
    public string? Key { get; init; }

    private static string OneLine(string text) => string.Concat(text.ReplaceLineEndings(" ").Select(c => char.IsControl(c) ? ' ' : c));
}
