using System.Text;

namespace Cluster.Commands.Access;

/// <summary>
/// Users' names and rules are bytes, as in Redis, and are kept as strings with one character for each byte. Files, logs and HTTP have
/// those bytes as UTF-8.
/// </summary>
internal static class AclText
{
    public static string FromUnicode(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    public static string ToUnicode(string aclText) => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(aclText));
}
