using System.Text;

namespace Cluster.Platform.Files;

/// <summary>A text file that a person has saved: UTF-8, or what its byte order mark says.</summary>
internal static class TextFile
{
    public const string NotUtf8 = "the file is not valid UTF-8; save it as UTF-8";

    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    /// <summary>Reading throws <see cref="DecoderFallbackException"/> at other bytes, which could change a password.</summary>
    public static StreamReader Open(string path) => new(path, Strict);
}
