namespace Cluster.Server.Sqlite.Sql;

/// <summary>A text that changes whenever the schema may have, so that clients know when to read it again. Any thread.</summary>
internal sealed class SchemaStamp
{
    private volatile string _text = NewText();

    public string Text => _text;

    public void Change() => _text = NewText();

    private static string NewText() => Random.Shared.GetHexString(16);
}
