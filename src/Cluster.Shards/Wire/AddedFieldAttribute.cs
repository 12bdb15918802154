namespace Cluster.Shards.Wire;

/// <summary>An optional field of a control message whose constructor is released, and so cannot get another parameter.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class AddedFieldAttribute : Attribute;
