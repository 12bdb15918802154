using System.Text;
using Cluster.Commands.Protocol;

namespace Cluster.Server.Redis.Protocol;

/// <summary>Pieces of the replies that describe the node. Texts hold one character per byte (Latin-1).</summary>
internal static class ReplyParts
{
    public static void Pair(this ref RespOutput output, string name, string value)
    {
        output.Bulk(name);
        output.Bulk(Encoding.Latin1.GetBytes(value));
    }

    public static void Pair(this ref RespOutput output, string name, long value)
    {
        output.Bulk(name);
        output.Integer(value);
    }

    public static void Texts(this ref RespOutput output, IReadOnlyCollection<string> texts)
    {
        output.ArrayHeader(texts.Count);
        foreach (string text in texts) output.Bulk(Encoding.Latin1.GetBytes(text));
    }

    /// <summary>A set of simple strings.</summary>
    public static void Flags(this ref RespOutput output, IReadOnlyCollection<string> flags)
    {
        output.SetHeader(flags.Count);
        foreach (string flag in flags) output.Simple(flag);
    }

    public static void OkUnless(this ref RespOutput output, string? error)
    {
        if (error is null) output.Ok();
        else output.Error(error);
    }
}
